//! The entry points of the fuzzer in `fuzz/`: all code that reads bytes from outside. Only fuzzing builds and tests contain this module.
//!
//! A target fails if it panics or takes too long. `make fuzz` searches for such inputs. Those found earlier are in
//! `fuzz/inputs`, and the test below tries them again.

use std::path::Path;

use crate::cli::args::{Command, definition};
use crate::domain::input::{self, address::TypedAddress};
use crate::domain::{Key, NodeId};
use crate::network::Batch;
use crate::network::framing::Decoder;
use crate::protocol::{Chat, Envelope, Event, Message, PeerMessage, Post};
use crate::server::settings::{Retain, RoomAge};
pub use crate::server::test_cluster::fuzzing::{cluster, folder, history};

/// Decodes the bytes of a connection. The messages must not depend on how the bytes are divided into reads.
pub fn frames(data: &[u8]) {
    let mut whole = Decoder::new(4096);
    whole.push(data);
    let messages: Vec<_> = std::iter::from_fn(|| whole.next_message()).collect();
    let mut parts = Decoder::new(4096);
    let mut others = Vec::new();
    for part in data.chunks(1 + data.len() / 3) {
        parts.push(part);
        let next = || {
            let mut batch = Batch::default();
            parts.next_into(&mut batch).then_some(batch)
        };
        others.extend(std::iter::from_fn(next));
    }
    assert_eq!(messages.len(), others.len());
    for (message, other) in messages.iter().zip(&others) {
        let other = other.get(0).map(|frame| frame.to_message());
        // A connection refuses some message ids that old logs may contain.
        if let (Ok(message), Some(Ok(other))) = (message, other) {
            assert_eq!(*message, other);
            read_message(message);
        }
    }
}

/// What a browser sends, or somebody in its place: first as a request of HTTP, then as WebSocket frames.
pub fn web(data: &[u8]) {
    use crate::gateway::web::request::Request;

    if let Some((Ok(request), length)) = Request::parse(data) {
        assert!(Request::parse(&data[..length - 1]).is_none(), "{request:?} was whole earlier");
    }
    crate::gateway::api::play(data);
    crate::server::workers::sign_on::oidc::claims::play(data);
    let decode = |bytes: usize| {
        let mut decoder = Decoder::new(4096);
        decoder.upgrade();
        let mut messages = Vec::new();
        for part in data.chunks(bytes) {
            decoder.push(part);
            messages.extend(std::iter::from_fn(|| decoder.next_message()).map(Result::ok));
        }
        messages
    };
    assert_eq!(decode(data.len().max(1)), decode(1 + data.len() / 3));
}

/// Checks that a message is unchanged after encoding and decoding, and decodes its content as each kind of receiver does.
fn read_message(msg: &Envelope) {
    use crate::protocol::content::{ClusterStatus, DiscoveryContent, HistoryPage, MemberContent};
    use crate::protocol::{Change, Request};
    let frame = msg.to_frame();
    assert_eq!(Envelope::decode(&frame).as_ref(), Ok(msg));
    if let Some(chat) = Chat::decode(&frame) {
        assert_eq!(*msg, chat.to_message().to_envelope());
    }
    let content = &msg.content;
    crate::server::replicated_log::settings::Rules::play(content.text());
    let _ = (Request::decode(msg, false), Request::decode(msg, true));
    let _ = (PeerMessage::of_ring(msg), PeerMessage::of_log(msg));
    let _ = (Event::decode(msg.clone(), None), Message::read(&frame).map(|msg| Change::of(&msg)));
    // An answer is decoded only with its request.
    let _ = (content.parse::<ClusterStatus>(), content.parse::<HistoryPage>());
    let _ = (content.parse::<DiscoveryContent>(), content.parse::<MemberContent>());
}

/// Lets an IRC client send `data`. The client gets whole lines, of at most 512 bytes besides their tags.
pub fn irc(data: &[u8]) {
    let lines = crate::gateway::irc::play(data);
    assert!(lines.is_empty() || lines.ends_with("\r\n"));
    assert!(lines.split("\r\n").all(|line| !line.contains(['\r', '\n', '\0'])));
    for line in lines.split("\r\n") {
        let rest = line.strip_prefix('@').and_then(|line| line.split_once(' '));
        assert!(rest.map_or(line, |(_, rest)| rest).len() <= 510, "{line:?}");
    }
}

/// Reads a file outside the data folder of a server. The first byte selects which.
pub fn files(data: &[u8]) {
    let Some((which, data)) = data.split_first() else { return };
    if *which == b'k' {
        let _ = crate::system::text::decode(data).map(|text| text.parse::<Key>());
        return;
    }
    let file = tempfile::NamedTempFile::new_in(memory()).expect("a file");
    std::fs::write(file.path(), data).expect("a file that can be written");
    let path = file.path().as_os_str().to_owned();
    let words = ["roundtable", "server", "--config"].map(Into::into);
    let cli = crate::cli::parse(words.into_iter().chain([path]), definition(), Command::read);
    if let Ok(Command::Server(mut settings)) = cli {
        let _ = settings.check();
    }
}

/// Reads a value as people type it. What is accepted must read the same in its clean form.
pub fn values(data: &[u8]) {
    let _ = crate::network::tls::inspection::sight_of(&[data.into()], "chat.test");
    #[cfg(feature = "acme")]
    crate::network::tls::ordered::renewal_id(&data.into());
    let Ok(text) = crate::system::text::decode(data) else { return };
    #[cfg(feature = "acme")]
    if let Ok(name) = crate::cli::certificates::domain(&text) {
        assert_eq!(crate::cli::certificates::domain(&name), Ok(name));
    }
    let post = Post::from(&*text);
    if let Some(Ok(panel)) = post.panel() {
        assert!(post.clone().with_panel(Some(panel)).panel().is_some());
    }
    if let Ok(reference) = text.parse::<crate::protocol::content::quotation::Reference>() {
        assert_eq!(reference.to_string().parse(), Ok(reference));
    }
    let _ = crate::domain::message_link::links_in(&text).fold(0, |end, link| {
        assert!(end <= link.range.start && text[link.range.clone()].starts_with(link.page));
        link.range.end
    });
    if let Ok(bytes) = input::size(&text) {
        assert_eq!(input::size(&bytes.to_string()), Ok(bytes));
    }
    if let Ok(retain) = text.parse::<Retain>() {
        assert_eq!(retain.to_string().parse(), Ok(retain));
    }
    let address = |text: &str| TypedAddress::parse(text)?.with_port(Some(1));
    if let Ok(clean) = address(&text) {
        assert_eq!(address(&clean), Ok(clean));
    }
    if let Ok(name) = input::name::room(&text) {
        assert_eq!(input::name::user(&name), Ok(name));
    }
    if let Ok(token) = text.parse::<crate::cli::join_token::JoinToken>() {
        assert!(token.reveal().parse() == Ok(token));
    }
    {
        use crate::storage::objects::generations::{Generation, Manifest, chats::Chats};
        let _ = Generation::parse(crate::domain::ClusterId::default(), &text);
        let _ = [1, 2].map(|format| Manifest::decode(data, ("", format), None));
        let mut chats = Chats::default();
        text.lines().for_each(|name| _ = chats.add(name));
        chats.generations.keys().for_each(|id| assert!(!chats.replaced_by(*id).contains(id)));
    }
    let _ = (crate::config::stores::Place::parse(&text), input::address::web_url(&text));
    let _ = (
        input::moment::leading(&text, &crate::cli::render::local(0)),
        input::address::meeting_url(&text),
    );
    for tag in input::language::accepted(text.split(',')) {
        assert!(tag.is_ascii() && input::language::check_tag(&tag).is_ok());
    }
    crate::system::languages::Language::best([&*text]).fill(&text, &[("a", &text)]);
    let _ = (input::secret_file::secret(&text), input::secret_file::login(&text));
    if let Ok(keys) = input::secret_file::StoreKeys::parse(&text) {
        assert!(keys.to_lines().lines().count() <= 3);
    }
    if let Ok(email) = crate::domain::email::Email::parse(&text) {
        assert_eq!(crate::domain::email::Email::parse(email.as_str()), Ok(email));
    }
    let _ = crate::cli::interactive::marks::quiet_time(&text, &crate::cli::render::local(0));
    let _ = (input::duration(&text), text.parse::<RoomAge>(), input::name::server::<NodeId>(&text));
}

/// Parses a search query, and looks for it in its own text.
pub fn query(data: &[u8]) {
    crate::search::check(&String::from_utf8_lossy(data));
}

/// Applies lines as the entries of a site. Its rooms must be readable for other sites then, and its snapshot must load.
pub fn sites(data: &[u8]) {
    use crate::server::chat_state::ReplicatedStorage;
    let mut state = ReplicatedStorage::new();
    for (seq, entry) in (1..).zip(data.split(|it| *it == b'\n').flat_map(Message::read)) {
        state.apply_entry(&Message { seq: Some(seq), ..entry }.into());
    }
    assert!(state.rooms().all(|room_id| state.stamps().rows_after(room_id, 0, 0).is_ok()));
    ReplicatedStorage::from_snapshot(&state.to_snapshot()[..]).expect("it was just written");
}

/// Reads a text as Markdown, and as a typed line.
pub fn markdown(data: &[u8]) {
    crate::cli::archive::prose::check(&String::from_utf8_lossy(data));
    crate::cli::typed_line::check(&String::from_utf8_lossy(data));
    crate::cli::markdown::check(&String::from_utf8_lossy(data));
    {
        use crate::domain::markup::plain::{Nobody, plain};
        plain(&String::from_utf8_lossy(data), &Nobody);
    }
}

/// Reads a text for its mentions, as a header Range, as the path of a file, and as its name. Reads its bytes as a photo.
pub fn sharing(data: &[u8]) {
    use crate::domain::ticket::{PREFIX, Purpose, Ticket};

    crate::storage::location::check(data);
    let (text, key) = (String::from_utf8_lossy(data), Key::new([7; 32]));
    crate::domain::shown_names::check(&text);
    let marked = crate::domain::mentions::exact::with_marks(&text, |name| name == "ann");
    let ann = crate::domain::UserId::from("ann");
    let first_letter = |rest: &str| Some((rest.chars().next()?.len_utf8(), Some(&ann)));
    let _ = crate::domain::mentions::exact::with_user_names(&text, |_| true, first_letter);
    let _ = crate::domain::mentions::exact::without_marks(&marked);
    for name in crate::domain::mentions::mentions(&text) {
        let shown = crate::domain::formatting::unformatted(&text).to_ascii_lowercase();
        assert!(shown.contains(&format!("@{name}")) || !text.is_ascii(), "{name}");
    }
    for size in [0, 10, u64::MAX] {
        let range = crate::gateway::web::transfer::range_of(&format!("bytes={text}"), size);
        assert!(range.is_none_or(|range| range.end <= size));
    }
    assert_eq!(Ticket::parse(&format!("{PREFIX}{text}"), &key), None);
    assert_eq!(crate::server::replicated_log::login::move_code::MoveCode::parse(&text, &key), None);
    let ticket = Ticket { file: 33, purpose: Purpose::download(0), holder: "478f" };
    let path = ticket.to_path(&text, &key);
    let (read, name) = Ticket::parse(&path, &key).expect("a path that was given out");
    assert!(
        read == ticket && name.chars().all(|c| c.is_ascii_alphanumeric() || "-._%".contains(c))
    );
}

/// Reads what the site of a link answers: a page, whose first line is also its `Content-Type`, and a picture. Then reads it as a CHAT with a card.
#[cfg(feature = "previews")]
pub fn previews(data: &[u8]) {
    use crate::protocol::content::link_preview::LinkPreview;
    use crate::server::workers::previews::{codings, html, visit};

    let text = String::from_utf8_lossy(data);
    let _ = visit::is_usable_picture(data);
    for coding in ["gzip", "deflate"] {
        assert!(
            codings::decoded(coding, data.into(), 4096)
                .is_none_or(|(plain, _)| plain.len() <= 4096)
        );
    }
    let html::Summary { title, description, .. } =
        html::summary_of(data, text.lines().next().unwrap_or_default());
    let preview =
        LinkPreview { url: "https://a.example/".into(), title, description, picture: None };
    if !preview.title.is_empty() {
        let post = Post::from("see").with_link_preview(Some(&preview));
        assert_eq!(post.link_preview(), Some(Ok(&preview)));
    }
    let post = Post::from(&*text);
    if let Some(Ok(sent)) = post.link_preview() {
        let _ = sent.is_linked_in(&text);
        assert_eq!(post.with_link_preview(None).link_preview(), None);
    }
}

/// Reads an export of Slack or Mattermost, or one file of it.
pub fn export(data: &[u8]) {
    let folder = tempfile::tempdir_in(memory()).expect("a folder");
    crate::import::test_readers::check(data, folder.path());
}

/// Reads a text in Slack's markup, and a message in Slack's format.
pub fn slack(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    assert!(crate::gateway::slack_text::from_mrkdwn(&text, &()).len() <= 8 * text.len());
    let message = input::json::parse(data, usize::MAX).unwrap_or_default();
    crate::gateway::slack_text::markdown(&message, &());
    crate::gateway::slack_text::bot_message::BotMessage::of(
        &message,
        &crate::gateway::slack_text::Imported::new(),
        true,
    );
    crate::gateway::slack_text::of_webhook(&message, &crate::gateway::slack_text::Imported::new());
}

/// A folder in memory, where files need no disk.
pub(crate) fn memory() -> &'static Path {
    let memory = Path::new("/dev/shm");
    if memory.is_dir() { memory } else { Path::new("/tmp") }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    type Target = fn(&[u8]);

    const TARGETS: &[(&str, Target)] = &[
        ("cluster", cluster),
        ("export", export),
        ("files", files),
        ("folder", folder),
        ("frames", frames),
        ("history", history),
        ("irc", irc),
        ("markdown", markdown),
        #[cfg(feature = "previews")]
        ("previews", previews),
        ("query", query),
        ("sharing", sharing),
        ("sites", sites),
        ("slack", slack),
        ("values", values),
        ("web", web),
    ];

    #[test]
    fn inputs_that_once_made_a_target_fail_do_so_no_more() {
        let inputs = Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/inputs");
        for (name, target) in TARGETS {
            for input in fs::read_dir(inputs.join(name)).unwrap() {
                let input = input.unwrap().path();
                println!("{}", input.display());
                target(&fs::read(&input).unwrap());
            }
        }
    }
}
