//! Writes `web/protocol.d.ts`: the types of all that the chat page sends and receives.
//!
//! `ts-rs` makes a field optional only if the field itself has both `default` and `skip_serializing_if`. A `default` of its struct does not count.

use std::any::type_name;
use std::collections::BTreeMap;
use std::fmt::Write as _;

use strum::VariantNames;
use ts_rs::{Config, TS, TypeVisitor};

use crate::protocol::content::Screen;
use crate::protocol::{Event, Request};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/web/protocol.d.ts");

const HEAD: &str = "// The types of the protocol. `make references` writes this file, with src/protocol/tests/typescript.rs.

/** What `ask` makes of an ACK. */
export type Done = { room_id?: string };
/** No content. */
export type Empty = Record<string, never> | undefined;
export type Answer<Type> = Type extends keyof Answers ? Answers[Type] : Done;
type Rest<Content> = {} extends Content ? [content?: Content, room?: string] : [content: Content, room?: string];
";

/// Pairs of a `type` and its content. Each variant has the `type` of its row, which is spelled like a variant.
macro_rules! contents {
    ($types:ident, $enum:ident: $($name:ident $(($($variant:ident),*))?),*) => {
        [$((wire_name(stringify!($name)), contents!(@row $types, $enum, $name $(($($variant),*))?))),*]
    };
    (@row $types:ident, $enum:ident, $name:ident) => { $types.of($enum::$name) };
    (@row $types:ident, $enum:ident, $name:ident ()) => { "Empty".to_owned() };
    (@row $types:ident, $enum:ident, $name:ident ($($variant:ident),+)) => {
        [$($types.of($enum::$variant)),+].join(" | ")
    };
}

/// `READ_THREAD` for `ReadThread`.
fn wire_name(variant: &str) -> &'static str {
    let mut names = Request::VARIANTS.iter().chain(Event::VARIANTS);
    names.find(|name| name.replace('_', "").eq_ignore_ascii_case(variant)).unwrap()
}

struct Types {
    config: Config,
    /// The Rust name and the declaration, by the name in TypeScript.
    declared: BTreeMap<String, (&'static str, String)>,
}

impl Types {
    /// Declares the content of a variant, and returns its name.
    fn of<T: TS + 'static, Enum>(&mut self, _variant: fn(T) -> Enum) -> String {
        self.visit::<T>();
        T::visit_generics(self);
        T::name(&self.config).replace(" | null", " | undefined")
    }
}

impl TypeVisitor for Types {
    fn visit<T: TS + 'static + ?Sized>(&mut self) {
        // Only derived types have a path.
        if T::output_path().is_some() {
            let (name, rust_name) = (T::ident(&self.config), type_name::<T>());
            match self.declared.insert(name, (rust_name, tidy(&T::decl(&self.config)))) {
                Some((other, _)) => assert_eq!(other, rust_name, "one needs `ts(rename)`"),
                None => T::visit_dependencies(self),
            }
        }
    }
}

/// Drops the comments, so that editing one leaves the file current, and the `null` of optional fields, which are left out instead.
fn tidy(declaration: &str) -> String {
    let code = declaration.split("/**").map(|piece| piece.rsplit("*/").next().unwrap());
    let line = code.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ");
    let pieces = line.split_inclusive(" | null,").map(|piece| match piece.rsplit_once(": ") {
        Some((field, _)) if field.ends_with('?') => piece.replace(" | null,", ","),
        _ => piece.to_owned(),
    });
    pieces.collect::<String>().replace(", }", " }")
}

/// The overloads of `ask` for requests whose answer depends on their content. The first one that fits counts.
fn overloads(types: &mut Types) -> Vec<(&'static str, String, String)> {
    let kind = |kind| format!("{{ kind: \"{kind}\" }}");
    let mut rows = vec![
        ("RESOLVE", "ReachRequest".into(), types.of(Event::Reach)),
        ("RESOLVE", "MomentRequest".into(), types.of(Event::Located)),
        ("TIMER", kind("list"), types.of(Event::Timers)),
        ("TIMER", kind("times"), types.of(Event::NextTimes)),
        ("ACCOUNT", kind("list"), types.of(Event::Accounts)),
        ("ACCOUNT", kind("devices"), types.of(Event::Devices)),
        ("ACCOUNT", kind("own"), types.of(Event::Own)),
    ];
    let mut part = |name, asked, whole: String, answered| {
        rows.push((name, kind(asked), format!("Extract<{whole}, {}>", kind(answered))));
    };
    part("PUSH", "key", types.of(Event::Push), "key");
    part("LOGIN", "show", types.of(Event::Login), "shown");
    rows
}

fn declarations() -> String {
    let config = Config::new().with_large_int("number").with_array_tuple_limit(0);
    let mut types = Types { config, declared: BTreeMap::new() };
    let mut requests = contents!(types, Request:
        ClientJoin, ClientLeave, Heartbeat, JoinRoom, LeaveRoom, Resume, Chat, Edit, Delete, React, Pin, Mark, Read, ReadThread, Typing, Timer,
        Command, Upload, CancelUpload, Create, Room, Invite, Follow, Topic, Mode, Kick, Away, Rename, Person, Profile, Team, Push, Mail,
        Account(Account, OwnLogin, Link), Login(Login, SignOn), History, Thread, Search, Inbox, Marked, Quotation, Download, LinkPreview, Rooms,
        Directory, Roster, People, Users, Presence, Home, Resolve, Stats, Status, Discovery(), Audit, FinishUpgrade()
    );
    // `ts-rs` cannot flatten an `Option`, and `Request::FollowedThreads` has no type for its content.
    types.visit::<Screen>();
    for (name, rest) in [("HEARTBEAT", " & Partial<Screen>"), ("THREAD", " | { followed: true }")] {
        requests.iter_mut().find(|row| row.0 == name).unwrap().1 += rest;
    }
    let answers = contents!(types, Event:
        ClientJoin(Welcome), JoinRoom(Joined), Resume, Upload, Mail, Account, Login, History, Thread, Search, Inbox, Marked, Quotation, Download,
        LinkPreview, Rooms, Directory, Roster, People, Users, Presence, Home, Resolve(Resolved), Stats, Status, Discovery, Audit
    );
    let notices = contents!(types, Event:
        Error, Heartbeat(), Chat, Update, Delete(), Typing, Command, JoinRoom, LeaveRoom, Topic, Mode, Kick, Away, Read, Rename, Users, Presence,
        Rooms(), People(PeopleChanged), Home(), Status(ServersChanged)
    );

    let mut out = format!("{HEAD}\nexport interface Ask {{\n");
    for (name, content, answer) in overloads(&mut types) {
        let content = format!("Requests[\"{name}\"] & {content}");
        writeln!(
            out,
            "  (type: \"{name}\", content: {content}, room?: string): Promise<{answer}>;"
        )
        .unwrap();
    }
    out += "  <Type extends keyof Requests>(type: Type, ...rest: Rest<Requests[Type]>): Promise<Answer<Type>>;\n}\n\n";
    for (title, rows) in [("Requests", &requests[..]), ("Answers", &answers), ("Notices", &notices)]
    {
        writeln!(out, "export interface {title} {{").unwrap();
        rows.iter().for_each(|(name, content)| writeln!(out, "  {name}: {content};").unwrap());
        out += "}\n\n";
    }
    types.declared.values().for_each(|(_, line)| writeln!(out, "export {line}").unwrap());
    out
}

#[test]
fn the_generated_page_types_are_those_of_the_protocol() {
    let wanted = declarations();
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(FILE, &wanted).unwrap();
    }
    let found = std::fs::read_to_string(FILE).unwrap();
    assert!(found == wanted, "{FILE} is out of date; run make references");
}
