use super::*;

/// Ways to type a time, each with the day of the month and the time that it means.
const UNDERSTOOD: &str = "
    20m|27 12:20
    20 min|27 12:20
    in 20 minutes|27 12:20
    in 2 hours|27 14:00
    in an hour|27 13:00
    In 1 hour,|27 13:00
    1h 30m|27 13:30
    1 hour 30 minutes|27 13:30
    1.25 hours|27 13:15
    90s|27 12:01
    1d|28 12:00
    24h|28 13:00
    in a week|03 12:00
    17:00|27 17:00
    at 17:00|27 17:00
    at 16|27 16:00
    at 08|28 08:00
    9:30|28 09:30
    09:30|28 09:30
    9.30|28 09:30
    5pm|27 17:00
    5PM|27 17:00
    at 5 pm|27 17:00
    5 p.m.|27 17:00
    5:30pm|27 17:30
    5:30 PM|27 17:30
    17:00 pm|27 17:00
    12am|28 00:00
    12:15 pm|27 12:15
    8 a.m.|28 08:00
    at 14h30|27 14:30
    today 18:00|27 18:00
    tomorrow|28 09:00
    Tomorrow,|28 09:00
    tomorrow 2:30|28 03:30
    tomorrow 9.30|28 09:30
    tomorrow at 16|28 16:00
    tomorrow noon|28 12:00
    tomorrow at noon|28 12:00
    tomorrow 5 p.m.|28 17:00
    tomorrow at 5:30 p.m.|28 17:30
    tomorrow 14h30|28 14:30
    tomorrow 14h|28 14:00
    tomorrow, 17:00|28 17:00
    tomorrow @ 7pm|28 19:00
    monday|29 09:00
    Mon 8:15|29 08:15
    on Monday at 8am|29 08:00
    next monday 9:00|29 09:00
    saturday|03 09:00
    2027-03-29|29 09:00
    2027-10-31 02:30|31 02:30
    tomorrow:|28 09:00
    17:00:|27 17:00
    17:00 tomorrow:|28 17:00
    9:00 next monday:|29 09:00
    20m :|27 12:20
";

/// These may be refused, but never read as another time, or as the beginning of the text.
const HARD: &str = "
    17:00 tomorrow|28 17:00
    17:00 tomorow|28 17:00
    17:00 wendesday|31 17:00
    17:00 Europe/London|27 18:00
    17:00 on Monday|29 17:00
    9:00 next monday|29 09:00
    tomorrow at 5|28 17:00
    tomorrow at five|28 17:00
    tomorrow 5|28 17:00
    tomorrow 1700|28 17:00
    tomorrow morning|28 08:00
    tomorrow evening|28 19:00
    tomorrow in the afternoon|28 15:00
    tomorrow 5:30 in the evening|28 17:30
    tomorrow at 5 o'clock|28 17:00
    tomorrow at half past nine|28 09:30
    tomorrow midnight|29 00:00
    tomorrow after lunch|28 13:00
    tomorrow around 10:00|28 10:00
    tomorrow 9:00 - 10:00|28 09:00
    tomorrow 17:00 UTC|28 19:00
    tomorrow 17:00 (CET)|28 18:00
    tomorrow 17:00 +01:00|28 18:00
    tomorrow 17:00:30|28 17:00
    tomorrow 17 Uhr|28 17:00
    8:00 tonight|27 20:00
    17:00 March 29|29 17:00
    17:00 29.3.|29 17:00
    monday next week|05 09:00
    monday 5 April|05 09:00
    monday week|05 09:00
    next sunday|04 09:00
    9:00 every day|28 09:00
    in 2 days at 9:00|29 09:00
    in 2 days at noon|29 12:00
    1 hour and 30 minutes|27 13:30
    an hour and a half|27 13:30
    1h 30 minutes|27 13:30
    1h30m|27 13:30
    14h30|27 14:30
    2 hours before noon|28 10:00
    day after tomorrow|29 09:00
    29.03.2027|29 09:00
    3/29|29 09:00
";

const PLAIN_TEXTS: [&str; 5] =
    ["Deploy now", "tea", "at the door", "@may please call", ":tada: done: all"];
/// Texts whose first word could be a part of a time.
const HARD_TEXTS: [&str; 7] = [
    "Monday is a holiday",
    "Am I the only one here?",
    "am I late?",
    "PM me when it is done",
    "5 apples are left",
    "tomorrow is the deadline",
    "30 people are coming",
];

/// On the Saturday before summer time begins, at noon.
fn read(text: &str) -> Result<(String, &str), String> {
    let zone = jiff::tz::TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
    let now =
        jiff::civil::date(2027, 3, 27).at(12, 0, 0, 0).to_zoned_datetime(zone.clone()).unwrap();
    let (ms, rest) = leading(text, &now)?;
    let then = jiff::Timestamp::from_millisecond(ms.cast_signed()).unwrap().to_zoned_datetime(zone);
    Ok((then.strftime("%d %H:%M").to_string(), rest))
}

fn rows(table: &str) -> impl Iterator<Item = (&str, &str)> {
    table.lines().filter_map(|line| line.trim().split_once('|'))
}

#[test]
fn a_time_is_that_of_the_users_clock_on_its_day() {
    for (time, meant) in rows(UNDERSTOOD) {
        for text in PLAIN_TEXTS {
            assert_eq!(read(&format!("{time} {text}")), Ok((meant.into(), text)), "{time} {text}");
        }
        assert_eq!(read(time), Ok((meant.into(), "")), "{time}");
    }
}

#[test]
fn no_message_gets_another_time_or_loses_a_word() {
    assert!(rows(UNDERSTOOD).chain(rows(HARD)).count() >= 60);
    let mut wrong = Vec::new();
    for (time, meant) in rows(UNDERSTOOD).chain(rows(HARD)) {
        for text in PLAIN_TEXTS.into_iter().chain(HARD_TEXTS) {
            let typed = format!("{time} {text}");
            let misread = read(&typed).ok().filter(|(then, rest)| then != meant || *rest != text);
            wrong.extend(misread.map(|misread| format!("{typed} -> {misread:?}")));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_colon_ends_the_time_before_any_text() {
    for (time, meant) in rows(UNDERSTOOD).filter(|(time, _)| !time.ends_with([':', ','])) {
        for text in HARD_TEXTS {
            assert_eq!(
                read(&format!("{time}: {text}")),
                Ok((meant.into(), text)),
                "{time}: {text}"
            );
        }
    }
}

#[test]
fn the_hour_that_occurs_twice_means_its_first_time() {
    let zone = jiff::tz::TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
    let now = jiff::civil::date(2027, 3, 27).at(12, 0, 0, 0).to_zoned_datetime(zone).unwrap();
    let first: jiff::Timestamp = "2027-10-31T02:30+02:00".parse().unwrap();
    assert_eq!(
        leading("2027-10-31 02:30 tea", &now),
        Ok((first.as_millisecond().unsigned_abs(), "tea"))
    );
}

#[test]
fn what_is_no_time_in_the_future_is_refused() {
    for typed in
        ["", "tea", "5 apples", "today 9:00", "tomorrow 25:00 tea", "2027-02-30", "99999999d"]
    {
        assert!(read(typed).is_err(), "{typed}");
    }
    assert!(
        read("tomorrow morning: tea")
            .unwrap_err()
            .contains("\"tomorrow morning\", which is not understood")
    );
    assert!(read("17:00 Monday is a holiday").unwrap_err().contains("ambiguous at \"Monday\""));
}
