use std::os::unix::fs::PermissionsExt;

use super::*;
use crate::protocol::RecordType;
use crate::protocol::content::SearchPage;
use crate::search::Query;

/// An index, and the messages that it is made of.
pub(super) struct Indexed {
    folder: tempfile::TempDir,
    pub(super) writer: Writer,
    pub(super) messages: BTreeMap<Index, Message>,
}

/// A function that loads candidates, for a search that never has to end early.
impl<F: Fn(&str, Index) -> Loaded> Caller for F {
    fn load(&self, room_id: &str, seq: Index) -> Loaded {
        self(room_id, seq)
    }

    fn readable_after(&self, _: &str) -> Index {
        0
    }

    fn pause(&self) -> bool {
        true
    }
}

impl Indexed {
    /// Has `texts` at the indexes from 1 on: the odd ones in the room `odd`, the others in `even`.
    fn of(texts: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        Self::at((1..).zip(texts))
    }

    /// The same with an index for each text.
    pub(super) fn at(texts: impl IntoIterator<Item = (Index, impl AsRef<str>)>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut writer = Writer::open(&folder.path().join("search"), "disk").unwrap();
        let chats = texts.into_iter().map(|(seq, text)| {
            let room_id = if seq % 2 == 1 { "odd" } else { "even" };
            let chat = Message::of(RecordType::Chat, "bob").in_room(room_id);
            (seq, Message { content: text.as_ref().into(), seq: Some(seq), ..chat })
        });
        let messages: BTreeMap<Index, Message> = chats.collect();
        for room_id in ["odd", "even"] {
            let own = messages.clone().into_iter().filter(|(_, msg)| msg.room_id == room_id);
            writer.write(&[Part { messages: own.collect(), ..part(room_id) }], 0).unwrap();
        }
        Self { folder, writer, messages }
    }

    /// Searches for a user who may not read the room `closed`.
    fn page(&self, text: &str, before: Index, closed: &str) -> SearchPage {
        let load = |room_id: &str, seq| {
            let msg = self.messages[&seq].clone();
            if room_id == closed {
                Loaded::Closed
            } else {
                Loaded::Message(msg.into(), String::new())
            }
        };
        let query = Query::parse(text, "alice", 0).unwrap();
        self.writer
            .reader()
            .unwrap()
            .search(
                &query,
                &scope(Order::Index, Some(before).filter(|index| *index < Index::MAX)),
                &load,
            )
            .unwrap()
    }

    fn find(&self, text: &str) -> Vec<Index> {
        indexes(&self.page(text, Index::MAX, ""))
    }
}

fn part(room_id: &str) -> Part {
    Part { room_id: room_id.into(), ..Part::default() }
}

pub(super) fn scope(order: Order, before: Option<Index>) -> Scope {
    Scope { range: 0..Index::MAX, order, before, similar_for: Some(String::new()) }
}

fn indexes(page: &SearchPage) -> Vec<Index> {
    page.messages.iter().filter_map(|msg| msg.seq).collect()
}

/// Whether a file in `folder` has `word`.
fn has(folder: &Path, word: &str) -> bool {
    let mut files =
        fs::read_dir(folder).unwrap().map(|file| fs::read(file.unwrap().path()).unwrap());
    files.any(|bytes| String::from_utf8_lossy(&bytes).contains(word))
}

#[test]
fn a_beginning_finds_all_its_words_whether_they_are_few_or_many() {
    let words = ["tea", "teak", "team", "tear", "teas", "teä", "ten", "te茶"];
    for count in 1..=words.len() {
        let index = Indexed::of(words[..count].iter().map(|word| format!("green {word}")));
        let all: Vec<Index> = (1..=count as Index).rev().collect();
        assert_eq!(indexes(&index.page("green te", Index::MAX, "")), all);
        let endings = endings_of(&index.writer.db, "0_tea", 4).unwrap();
        let expected = ["", "k", "m", "r"].map(String::from);
        assert_eq!(endings.as_deref(), expected.get(..count));
    }
}

#[test]
fn words_beginnings_phrases_and_filters_are_found_newest_first() {
    let index = Indexed::of(["Green tea", "a téapot, green", "明日は東京へ", "京都の東 🎉"]);
    let table: [(&str, &[Index]); 11] = [
        ("TEA", &[2, 1]),
        ("gr te", &[2, 1]),
        ("teapo", &[2]),
        ("\"green tea\"", &[1]),
        ("東京", &[3]),
        ("🎉", &[4]),
        ("tea #odd", &[1]),
        ("@bob in:even", &[4, 2]),
        ("after:2026-01-01", &[4, 3, 2, 1]),
        ("tea @eve", &[]),
        ("bob", &[]),
    ];
    for (text, expected) in table {
        assert_eq!(index.find(text), expected, "{text}");
    }
}

#[test]
fn a_word_is_found_where_a_reader_sees_it_begin() {
    let table = [
        ("4.2.7", "we run v4.2.7 now"),
        ("3.11", "python3.11"),
        ("forecast has:link", "https://files.example/Budget%20Forecast.xlsx"),
        ("東京", "https://wiki.example/%E6%9D%B1%E4%BA%AC"),
        ("timeout exception sockettime", "a SocketTimeoutException"),
        ("server url", "HTTPServer.parseURL"),
        ("تقرير", "أرسلت والتقرير"),
        ("מסמך", "שלחתי את המסמך"),
        ("회의", "내일 주간회의에서 봐요"),
        ("failed", "\x1b[31mFAILED\x1b[0m"),
        ("has:file", "\x01TAGS +roundtable/files=7\x01here"),
    ];
    let index = Indexed::of(table.map(|(_, text)| text));
    for ((query, _), seq) in table.into_iter().zip(1..) {
        assert_eq!(index.find(query), [seq], "{query}");
    }
    for query in ["out", "cast", "\"timeout\"", "run has:link", "run from:me"] {
        assert_eq!(index.find(query), [0; 0], "{query}");
    }
}

#[test]
fn other_forms_and_spellings_are_found_in_both_directions() {
    let pairs = "invoices invoice|studies study|running runs|Verträge Vertrag|Vertraege Vertrag|Häuser Haus|Rechnungen Rechnung|\
        journaux journal|réservées réserver|facturas factura|reuniones reunión|canciones canción|informações informação|\
        reuniões reunião|mensagens mensagem|الموظفون موظف|Mueller Müller|Soeren Søren|lukasz Łukasz|Aarhus Århus";
    let pairs: Vec<_> = pairs.split('|').map(|pair| pair.split_once(' ').unwrap()).collect();
    for pairs in [pairs.clone(), pairs.iter().map(|(a, b)| (*b, *a)).collect()] {
        let index = Indexed::of(pairs.iter().map(|(text, _)| text));
        for ((text, query), seq) in pairs.iter().zip(1..) {
            assert!(index.find(query).contains(&seq), "{query} misses {text}");
        }
    }
}

#[test]
fn what_people_mean_is_found_and_marked() {
    let thai = "พรุ่งนี้เรามีประชุมเรื่องงบประมาณของโครงการใหม่ที่ห้องใหญ่ตอนบ่าย";
    let table: [(&str, &str, &[&str]); 14] = [
        ("Abrechnung", "Die Reisekostenabrechnung liegt da", &["Reisekostenabrechnung"]),
        ("kosten die", "Die Reisekostenabrechnung", &["Die", "Reisekostenabrechnung"]),
        ("Verträge kündigen", "Wartungsvertrag: Kündigung", &["Wartungsvertrag", "Kündigung"]),
        ("rapport", "Kvartalsrapporten är klar", &["Kvartalsrapporten"]),
        ("plan", "Projektpläne", &["Projektpläne"]),
        ("Erneuerung", "Autoerneuerung", &["Autoerneuerung"]),
        ("Pruefung", "Steuerprüfung", &["Steuerprüfung"]),
        ("muell", "Müllerstraße", &["Müllerstraße"]),
        ("e-mails", "an e-mail", &["e-mail"]),
        ("timeouts", "SocketTimeout", &["SocketTimeout"]),
        ("unbelievable", "**un**believable", &["un", "believable"]),
        ("\"is unpaid\"", "it is un\u{200b}_paid_", &["is", "un", "paid"]),
        ("c#", "C# it is", &["C#"]),
        (thai, thai, &[thai]),
    ];
    for (query, text, marked) in table {
        let page = Indexed::of([text]).page(query, Index::MAX, "");
        let part = |(start, end): &(usize, usize)| {
            text.chars().take(*end).skip(*start).collect::<String>()
        };
        assert_eq!(page.marks.concat().iter().map(part).collect::<Vec<_>>(), marked, "{query}");
    }
    let index =
        Indexed::of(["Reisekostenabrechnung invoice Müller Versicherung snake_case", &thai[..120]]);
    for query in
        ["\"Abrechnung\"", "\"invoices\"", "\"Mueller\"", "sich", "snakecase", "invoices tea", thai]
    {
        assert_eq!(index.find(query), [0; 0], "{query}");
    }
}

#[test]
fn similar_hits_follow_all_exact_ones_and_no_page_repeats_any() {
    let cases = [("Vertrag", "Mietvertrag"), ("c++", "plan c"), ("green teas", "greens tea")];
    for ((query, other), exact) in cases.into_iter().cycle().zip([1, 19, 20, 21, 40, 0]) {
        let both = format!("{query} {other}");
        let text =
            |number| if number % 2 == 0 && number < 2 * exact { both.as_str() } else { other };
        let index = Indexed::at((0..85).map(|number| (1 + number * (SPAN / 16), text(number))));
        let newest_first = index.messages.iter().rev();
        let (exact, similar): (Vec<_>, Vec<_>) =
            newest_first.partition(|(_, msg)| msg.content.text() == both);
        let expected: Vec<Index> = exact.iter().chain(&similar).map(|(seq, _)| **seq).collect();
        let (parsed, reader) =
            (Query::parse(query, "alice", 0).unwrap(), index.writer.reader().unwrap());
        for order in [Order::Index, Order::Time] {
            let (mut found, mut next) = (Vec::new(), None);
            while found.is_empty() || next.is_some() {
                let load = |_: &str, seq| {
                    Loaded::Message(index.messages[&seq].clone().into(), String::new())
                };
                let page = reader.search(&parsed, &scope(order, next), &load).unwrap();
                let all = indexes(&page);
                assert!(!all.is_empty() && all.ends_with(&page.similar), "{all:?}");
                assert!(next.is_none_or(|before| all[0] < before));
                found.extend(all);
                next = page.next;
            }
            assert_eq!(found, expected, "{query} {order:?}");
        }
    }
}

#[test]
fn a_word_with_many_similar_ones_counts_also_where_the_index_is_not_asked_for_them() {
    let many = ('a'..='z').map(|letter| format!("x{letter}vertrag often"));
    let index = Indexed::of(many.chain(["rare Mietvertrag".into(), "rare".into()]));
    assert_eq!(index.find("Vertrag rare"), [27]);
    assert_eq!(index.find("Vertrag often").len(), 20);
}

#[test]
fn similar_hits_respect_closed_rooms_and_the_callers_own_limit() {
    let index = Indexed::of(["Mietvertrag", "Vertrag", "Kaufvertrag", "Vertrag"]);
    let page = index.page("Vertrag", 4, "odd");
    assert_eq!((indexes(&page), page.next), (vec![2], None));
    assert_eq!(indexes(&index.page("Vertrag", 2, "")), [1]);
}

#[test]
fn erasing_leaves_no_stem_and_no_piece_of_a_deleted_word() {
    let mut index = Indexed::of(["Quokkazucht Mietvertrag", "Mietvertrag"]);
    let folder = index.folder.path().join("search");
    assert_eq!(index.find("zucht"), [1]);
    index.writer.write(&[Part { deleted: vec![1], ..part("odd") }], 7).unwrap();
    let traces = || ["uokka", "okk", "kaz", "uch"].map(|trace| has(&folder, trace));
    assert_eq!(traces(), [true; 4]);
    index.writer = index.writer.erase().unwrap();
    assert_eq!((traces(), index.find("vertrag")), ([false; 4], vec![2]));
}

#[test]
fn an_index_of_another_version_is_not_used() {
    let Indexed { folder, mut writer, .. } = Indexed::of(["tea"]);
    writer.about.version = VERSION - 1;
    commit(writer.db.transaction().unwrap(), &writer.about).unwrap();
    let opened = Writer::open(&folder.path().join("search"), "disk");
    assert!(matches!(opened, Err(IndexError::Unfit(_))), "{opened:?}");
}

#[test]
fn any_text_is_a_query_and_the_index_agrees_with_the_marks() {
    let pieces = "\"|*|-|^|:|(|)|'|;|\0| | | |NEAR|AND|OR|NOT|te|a|Tée|ß|東|が|🎉|\u{301}|\x03|\x01|from:|in:|@|#|bob|odd|row:|{|+";
    let pieces: Vec<&str> = pieces.split('|').collect();
    let mut rng = fastrand::Rng::with_seed(46);
    let mut text = |most| -> String {
        (0..rng.usize(..=most)).map(|_| pieces[rng.usize(..pieces.len())]).collect()
    };
    let index = Indexed::of((0..20).map(|_| text(30)));
    for _ in 0..500 {
        let text = text(6);
        crate::search::check(&text);
        let query = match Query::parse(&text, "alice", 0) {
            Err(crate::search::query::QueryFault::Filter(_)) => continue,
            query => query.unwrap(),
        };
        let matching =
            index.messages.iter().rev().filter(|(_, msg)| query.marks(msg, "").is_some());
        let page = index.page(&text, Index::MAX, "");
        let exact = indexes(&page).into_iter().filter(|seq| !page.similar.contains(seq));
        assert!(exact.eq(matching.map(|entry| *entry.0)), "{text:?}");
    }
}

#[test]
fn pages_skip_and_repeat_nothing_and_tell_nothing_of_closed_rooms() {
    let index = Indexed::of(["tea"; 81]);
    let first = index.page("tea", Index::MAX, "odd");
    assert_eq!(first.next, Some(42));
    let second = index.page("tea", 42, "odd");
    assert_eq!((second.next, second.incomplete), (None, false), "only a closed one follows");
    let even = (1..=40).rev().map(|half| 2 * half);
    assert_eq!([indexes(&first), indexes(&second)].concat(), even.collect::<Vec<_>>());
}

#[test]
fn searching_and_dropping_reach_all_spans() {
    let (first, last) = (SPAN - 1, 40 * SPAN + 1);
    let texts = [(1, "tea"), (first, "green teapot"), (SPAN, "green tea"), (last, "teas, green")];
    let mut index = Indexed::at(texts);
    assert_eq!(index.find("tea"), [last, SPAN, first, 1]);
    assert_eq!(index.find("after:2026-01-01"), [last, SPAN, first, 1]);
    assert_eq!(index.find("gr te #odd"), [last, first]);
    assert_eq!(index.find("\"green tea\""), [SPAN]);
    assert_eq!(indexes(&index.page("tea", SPAN, "")), [first, 1]);
    for (forgotten, left) in [(1, &[last, SPAN, first][..]), (last, &[SPAN])] {
        let progress = Progress { up_to: last, forgotten };
        index.writer.write(&[Part { progress, ..part("odd") }], 0).unwrap();
        assert_eq!(index.find("tea"), left);
    }
}

#[test]
fn a_frequent_beginning_counts_also_where_the_index_is_not_asked_for_it() {
    let frequent =
        (SPAN..).take(candidates::Thresholds::USUAL.frequent + 1).map(|seq| (seq, "the"));
    let others = [(1, "then rare"), (2, "rare"), (2 * SPAN - 1, "rare"), (2 * SPAN, "rare theme")];
    let index = Indexed::at(frequent.chain(others));
    assert_eq!(index.find("th rare"), [2 * SPAN, 1]);
    assert_eq!(index.find("th #odd").len(), 20);
}

#[test]
fn a_search_ends_when_its_time_is_over() {
    let index = Indexed::of(["tea"; 200]);
    let query = Query::parse("tea", "alice", 0).unwrap();
    let (reader, all) = (index.writer.reader().unwrap(), scope(Order::Index, None));
    let search = |load: &dyn Fn(&str, Index) -> Loaded| reader.search(&query, &all, &load).unwrap();
    let late = SearchPage { incomplete: true, ..SearchPage::default() };
    assert_eq!(search(&|_, _| Loaded::TooLate), late);
    assert!(!search(&|_, _| Loaded::Gone).incomplete);
    let first_two = search(&|_, seq| match seq {
        199.. => Loaded::Message(index.messages[&seq].clone().into(), String::new()),
        _ => Loaded::TooLate,
    });
    assert_eq!(
        (indexes(&first_two), first_two.next, first_two.incomplete),
        (vec![200, 199], Some(199), true)
    );
}

#[test]
fn a_search_pauses_for_each_span_and_ends_when_nobody_waits() {
    struct Impatient<'a>(&'a Indexed, std::cell::Cell<usize>);
    impl Caller for Impatient<'_> {
        fn load(&self, _: &str, seq: Index) -> Loaded {
            Loaded::Message(self.0.messages[&seq].clone().into(), String::new())
        }

        fn readable_after(&self, _: &str) -> Index {
            0
        }

        fn pause(&self) -> bool {
            self.1.replace(self.1.get() + 1) < 2
        }
    }
    let index = Indexed::at([(1, "tea"), (SPAN, "tea"), (2 * SPAN, "tea")]);
    let (query, caller) = (Query::parse("tea", "alice", 0).unwrap(), Impatient(&index, 0.into()));
    let page = index.writer.reader().unwrap().search(&query, &scope(Order::Index, None), &caller);
    assert!(page.is_ok_and(|page| page.incomplete && indexes(&page) == [2 * SPAN, SPAN]));
}

#[test]
fn a_word_is_stemmed_as_it_was_written_in_each_script() {
    let table = [
        ("annuler", "La réunion est annulée"),
        ("отчёт", "Что с отчётами?"),
        ("встречами", "Это была встреча"),
        ("звітами", "Це був звіт"),
        ("уговорима", "То је уговор"),
        ("συναντήσεις", "Η συνάντηση"),
        ("հանդիպումներ", "հանդիպում"),
        ("किताबों", "यह किताब है"),
        ("கூட்டங்கள்", "கூட்டம்"),
        ("کتابها", "این کتاب است"),
        ("الشركه", "الاجتماع في الشركة غدا"),
        ("الشركات", "هذه شركتها"),
        ("يكتب", "كتبت في التقرير"),
        ("מסמך", "שלחתי מסמכים"),
        ("bestellen", "Das ist schon bestellt"),
        ("flickorna", "Det är en flicka"),
        ("şirketler", "Şirketin adı"),
        ("dias", "Foi um dia de sol"),
        ("журналу", "Это новый журнал"),
        ("veckan", "Det är två veckor"),
        ("trouvés", "Ils les trouvent"),
        ("يسمح", "هذا ما سمح به"),
    ];
    let index = Indexed::of(table.map(|(_, text)| text));
    for ((query, text), seq) in table.into_iter().zip(1..) {
        assert!(index.find(query).contains(&seq), "{query} misses {text}");
    }
}

#[test]
fn common_words_and_the_stems_of_other_languages_are_not_similar() {
    let index =
        Indexed::of(["The build is not green", "not yet", "This is the new plan", "brand new"]);
    let find = |text, language: &str| {
        let scope = Scope { similar_for: Some(language.into()), ..scope(Order::Index, None) };
        let load =
            |_: &str, seq| Loaded::Message(index.messages[&seq].clone().into(), String::new());
        let query = Query::parse(text, "alice", 0).unwrap();
        indexes(&index.writer.reader().unwrap().search(&query, &scope, &load).unwrap())
    };
    assert_eq!([find("note", ""), find("note", "de"), find("news", "en")], [[0; 0]; 3]);
    assert_eq!(find("news", ""), [4], "a short message may have any language");
    assert_eq!(find("plans", "de"), [3]);
    let derived = Indexed::of(["La educación es de todos", "Los niños que ha educado"]);
    assert_eq!(derived.find("educar"), [2]);
}

#[test]
fn erasing_leaves_no_word_of_a_deleted_or_dropped_message() {
    // FTS5 leaves out the beginning that a word shares with the one before it, so only the ends are looked for.
    let mut index = Indexed::of(["xdropped", "ymistake", "zremains", "wsecond"]);
    let folder = index.folder.path().join("search");
    let dropped = Part { progress: Progress { up_to: 3, forgotten: 1 }, ..part("odd") };
    index.writer.write(&[dropped, Part { deleted: vec![2, 9], ..part("even") }], 7).unwrap();
    assert_eq!((index.find("@bob"), index.writer.deleted_ms()), (vec![4, 3], Some(7)));
    let words = || ["dropped", "mistake", "remains", "second"].map(|word| has(&folder, word));
    assert_eq!(words(), [true; 4]);
    let earlier = index.writer.reader().unwrap();
    index.writer = index.writer.erase().unwrap();
    drop(earlier);
    assert_eq!((words(), index.writer.deleted_ms()), ([false, false, true, true], None));

    // Now the index is one segment, which has nothing to be merged with.
    index.writer.write(&[Part { deleted: vec![4], ..part("even") }], 8).unwrap();
    index.writer = index.writer.erase().unwrap();
    assert_eq!((words(), index.find("@bob")), ([false, false, true, false], vec![3]));
    let verdict = index.writer.db.query_row("PRAGMA quick_check", [], |row| row.get(0));
    assert_eq!(verdict, Ok("ok".to_string()));
    for file in fs::read_dir(&folder).unwrap() {
        assert_eq!(file.unwrap().metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }
}

#[test]
fn an_index_of_another_disk_or_behind_a_link_is_not_used() {
    let Indexed { folder, mut writer, .. } = Indexed::of(["tea"]);
    let (path, outside) = (folder.path().join("search"), folder.path().join("outside"));
    let progress = Progress { up_to: 1, forgotten: 0 };
    writer.write(&[Part { progress, ..part("odd") }], 0).unwrap();
    drop(writer);
    assert_eq!(Writer::open(&path, "disk").unwrap().progress("odd"), progress);
    assert!(Writer::open(&path, "another").is_err());
    fs::rename(path.join(FILE), &outside).unwrap();
    std::os::unix::fs::symlink(&outside, path.join(FILE)).unwrap();
    assert!(Writer::open(&path, "disk").is_err());
    remove(&path).unwrap();
    assert!(outside.exists() && !path.exists());
}

#[test]
fn the_pages_of_a_site_go_by_time_across_spans() {
    let mut index = Indexed::of([""; 0]);
    let time = |seq: Index| seq * 37 % 23;
    let chat = |seq| Message {
        seq: Some(seq),
        timestamp: Some(time(seq)),
        content: "tea".into(),
        ..Message::of(RecordType::Chat, "bob").in_room("odd")
    };
    let mut all: Vec<Index> = (1..=50).map(|it| it * SPAN / 16).collect();
    index
        .writer
        .write(
            &[Part { messages: all.iter().map(|it| (*it, chat(*it))).collect(), ..part("odd") }],
            0,
        )
        .unwrap();
    let (query, reader) =
        (Query::parse("tea", "alice", 0).unwrap(), index.writer.reader().unwrap());
    let (mut found, mut next) = (Vec::new(), None);
    while found.is_empty() || next.is_some() {
        let load = |_: &str, seq| Loaded::Message(chat(seq).into(), String::new());
        let page = reader.search(&query, &scope(Order::Time, next), &load).unwrap();
        assert!(!page.messages.is_empty());
        found.extend(page.messages.iter().filter_map(|it| it.seq));
        next = page.next;
    }
    all.sort_by_key(|it| std::cmp::Reverse((time(*it), *it)));
    assert_eq!(found, all);
}
