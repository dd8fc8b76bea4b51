//! A bucket against a server on loopback that follows a script. Real stores check the signatures, in `tests/operation`.

use std::io::{BufRead, BufReader, ErrorKind, Write};
use std::net::{TcpListener, TcpStream};

use super::upload::PART_BYTES;
use super::*;

/// At the end of an answer: the connection stays open and silent.
const STALL: &str = "…";

fn answer(status: u16, headers: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {length}\r\n{headers}\r\n{body}"
    )
}

fn ok(body: &str) -> String {
    answer(200, "ETag: \"1\"\r\n", body)
}

fn error(status: u16, code: &str, more: &str) -> String {
    answer(status, "", &format!("<Error><Code>{code}</Code>{more}</Error>"))
}

fn list(attributes: &str, key: &str, more: &str) -> String {
    let object = format!("<Contents><Key>{key}</Key><Size>3</Size></Contents>");
    ok(&format!("<ListBucketResult {attributes}>{object}{more}</ListBucketResult>"))
}

fn cut(whole: String, bytes: usize) -> String {
    whole[..whole.len() - bytes].into()
}

fn header_in<'a>(request: &'a str, name: &str) -> Option<&'a str> {
    request.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}

/// Answers until a connection brings no request. Returns the requests.
fn serve(listener: &TcpListener, script: &[String]) -> Vec<String> {
    let (mut asked, mut stalled) = (Vec::<String>::new(), Vec::new());
    loop {
        let (mut stream, mut request) =
            (BufReader::new(listener.accept().unwrap().0), String::new());
        while stream.read_line(&mut request).unwrap() > 2 {}
        if request.is_empty() {
            return asked;
        }
        let length = header_in(&request, "content-length").map_or(0, |it| it.parse().unwrap());
        stream.by_ref().take(length).read_to_string(&mut request).unwrap();
        let mark = asked.first().and_then(|it| header_in(it, "x-amz-meta-upload")).unwrap_or("");
        let answer = script.get(asked.len()).map_or("", |it| it).replace("MARK", mark);
        let _ = stream.get_mut().write_all(answer.trim_end_matches(STALL).as_bytes());
        stalled.extend(answer.ends_with(STALL).then_some(stream));
        asked.push(request);
    }
}

/// The result of `act`, and its requests, of which there must be one for each answer of `script`.
fn play<T>(script: &[String], act: impl FnOnce(&Bucket) -> T) -> (T, Vec<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, file) = (listener.local_addr().unwrap(), tempfile::NamedTempFile::new().unwrap());
    std::fs::write(&file, "key\nsecret\n").unwrap();
    let store = Store {
        endpoint: &format!("http://{address}"),
        region: "us-east-1",
        has_virtual_hosts: false,
        credentials: Keys::File(file.path()),
        outbound: Outbound { proxy: None, timeout: Duration::from_secs(2) },
    };
    let (result, asked) = std::thread::scope(|scope| {
        let server = scope.spawn(|| serve(&listener, script));
        let end = scopeguard::guard((), |()| drop(TcpStream::connect(address)));
        let result = act(&Bucket::new(&store, "chat", "p/").unwrap());
        drop(end);
        (result, server.join().unwrap())
    });
    assert_eq!(asked.len(), script.len());
    (result, asked)
}

fn download(size: usize) -> impl Fn(&Bucket) -> io::Result<String> {
    move |bucket| io::read_to_string(bucket.get("a", size as u64)?)
}

#[test]
fn a_write_is_repeated_with_its_bytes_and_their_checksum() {
    let script = [
        error(503, "SlowDown", ""),
        String::new(),
        STALL.into(),
        error(400, "BadDigest", ""),
        ok(""),
    ];
    for request in play(&script, |it| it.put("a", 3, &mut &b"abcd"[..]).unwrap()).1 {
        assert_eq!(header_in(&request, "content-md5"), Some("kAFQmDzST7DWlj99KOF/cg=="));
        assert!(request.starts_with("PUT /chat/p/a?") && request.ends_with("\nabc"));
    }
}

#[test]
fn an_owner_is_claimed_on_the_condition_that_there_is_none() {
    let claim = |bucket: &Bucket| {
        super::super::owner::claim(bucket, crate::domain::ClusterId::default()).unwrap();
    };
    let unsupported = vec![error(501, "NotImplemented", ""), ok("")];
    for script in [vec![ok("")], vec![error(412, "PreconditionFailed", "")], unsupported] {
        let ((), asked) = play(&script, claim);
        let conditions: Vec<_> =
            asked.iter().map(|request| header_in(request, "if-none-match")).collect();
        assert_eq!(conditions, [Some("*"), None][..script.len()]);
    }
}

#[test]
fn repeats_end() {
    let much_later = answer(503, "Retry-After: 3600\r\n", "");
    for script in [vec![error(500, "A", ""); 8], vec![much_later], vec![error(403, "A", "")]] {
        play(&script, |it| it.put("a", 0, &mut io::empty()).unwrap_err());
    }
}

#[test]
fn a_download_goes_on_where_it_was_cut_or_has_stalled() {
    let rest = answer(206, "ETag: \"1\"\r\nContent-Range: bytes 2-5/6\r\n", "cdef");
    let script = [cut(ok("abcdef"), 4), cut(rest, 2) + STALL, error(503, "A", ""), ok("abcdef")];
    let (text, asked) = play(&script, download(6));
    assert_eq!(text.unwrap(), "abcdef");
    let ranges: Vec<_> = asked.iter().map(|it| header_in(it, "range").unwrap_or("")).collect();
    assert_eq!(ranges, ["", "bytes=2-", "bytes=4-", "bytes=4-"]);
}

#[test]
fn only_a_download_that_advances_survives_many_cuts() {
    let whole = "abc".repeat(1_000_000);
    let script: Vec<_> = (0..10).rev().map(|left| cut(ok(&whole), left * 300_000)).collect();
    assert!(play(&script, download(whole.len())).0.is_ok_and(|it| it == whole));
    let (stuck, _) = play(&vec![cut(ok("abc"), 1); 8], download(3));
    assert_eq!(stuck.unwrap_err().kind(), ErrorKind::Other);
}

#[test]
fn a_download_joins_no_bytes_that_do_not_belong_together() {
    let elsewhere = answer(206, "ETag: \"1\"\r\nContent-Range: bytes 0-0/3\r\n", "a");
    for second in [answer(200, "ETag: \"2\"\r\n", "xyz"), ok("wxyz"), elsewhere] {
        let (text, _) = play(&[cut(ok("abc"), 1), second], download(3));
        assert!(text.unwrap_err().to_string().contains("has changed"));
    }
}

#[test]
fn the_lists_of_other_makers_are_read() {
    let token = "<NextContinuationToken>t&amp;</NextContinuationToken>";
    let script = [
        list("xmlns='http://doc.s3.amazonaws.com/2006-03-01'", "p/f/a+", token),
        cut(list("", "p/f/lost", ""), 5),
        list("", "p%2Ff%2Fb+c", "<IsTruncated>true</IsTruncated><EncodingType>url</EncodingType>"),
        list("", "p/f/d", "<IsTruncated>false</IsTruncated><NextContinuationToken/><New/>"),
    ];
    let (all, asked) = play(&script, |it| it.list("f/").unwrap());
    assert_eq!(all, ["a+", "b c", "d"].map(|it| (it.to_string(), 3)).into());
    assert!(asked[2].contains("continuation-token=t%26&"));
    assert!(asked[3].contains("marker=p%2Ff%2Fb%20c&"));
}

#[test]
fn what_is_no_whole_list_is_not_taken_for_a_short_one() {
    let endless = vec![list("", "p/a", "<IsTruncated>true</IsTruncated>"); 2];
    let deep = vec![ok(&"<a>".repeat(100_000)); 8];
    for script in [vec![ok("<html/>")], vec![list("", "", "")], endless, deep] {
        play(&script, |it| it.list("").unwrap_err());
    }
}

#[test]
fn after_403_the_list_tells_whether_an_object_is_missing() {
    let denied = || answer(403, "", "");
    let missing = [denied(), list("", "p/ab", "")];
    assert_eq!(play(&missing, |it| it.size("a").unwrap()).0, None);
    assert_eq!(play(&missing, download(3)).0.unwrap_err().kind(), ErrorKind::NotFound);
    play(&missing, |it| it.delete("a").unwrap());
    for script in [[denied(), list("", "p/a", "")], [denied(), denied()]] {
        play(&script, |it| it.size("a").unwrap_err());
        play(&script, |it| it.delete("a").unwrap_err());
    }
}

#[test]
fn a_refusal_names_the_flag_and_quotes_no_request() {
    for (refusal, words) in [
        (
            error(400, "AuthorizationQueryParametersError", "<Region>eu-1</Region>"),
            "--s3-region eu-1",
        ),
        (answer(301, "x-amz-bucket-region: eu-2\r\n", ""), "--s3-region eu-2"),
        (error(400, "AuthorizationHeaderMalformed", ""), "--s3-region"),
        (error(301, "PermanentRedirect", ""), "--s3-region"),
        (error(400, "ExpiredToken", "<Message>secret</Message>"), "--s3-credentials"),
        (error(403, "A", "<Message>Use virtual hosts</Message>"), "--s3-addressing host"),
    ] {
        let (text, _) = play(&[refusal], |it| it.list("").unwrap_err().to_string());
        assert!(text.contains(words) && !text.contains("secret"), "{text}");
    }
}

/// Uploads two parts from a source of `size` bytes. The store takes the first one, and then follows `rest`.
fn upload_with(size: u64, rest: &[String]) -> (io::Result<()>, Vec<String>) {
    let begun =
        "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>";
    let script = [&[ok(begun), ok("")], rest].concat();
    play(&script, |it| it.put("a", PART_BYTES + 1, &mut io::repeat(b'x').take(size)))
}

#[test]
fn a_part_is_repeated_alone_and_200_may_hide_an_error() {
    let done = ok(" \n<?xml version='1.0'?><CompleteMultipartUploadResult/>");
    let script = [String::new(), ok(""), error(200, "InternalError", ""), done];
    let (result, asked) = upload_with(u64::MAX, &script);
    result.unwrap();
    assert!(asked[3].contains("partNumber=2&uploadId=u") && asked[3].ends_with("\nx"));
    assert!(asked[5].contains("<PartNumber>2</PartNumber><ETag>\"1\"</ETag>"));
}

#[test]
fn after_a_lost_last_answer_only_the_own_object_counts() {
    let lost = [ok(""), String::new(), error(404, "NoSuchUpload", "")];
    let found = |mark| answer(200, &format!("x-amz-meta-upload: {mark}\r\n"), "");
    upload_with(u64::MAX, &[&lost[..], &[found("MARK")]].concat()).0.unwrap();
    upload_with(u64::MAX, &[&lost[..], &[found("older"), ok("")]].concat()).0.unwrap_err();
}

#[test]
fn a_source_that_ends_early_leaves_nothing() {
    play(&[], |it| it.put("a", 4, &mut &b"abc"[..]).unwrap_err());
    let (result, asked) = upload_with(PART_BYTES, &[ok("")]);
    assert_eq!(result.unwrap_err().kind(), ErrorKind::UnexpectedEof);
    assert!(asked[2].starts_with("DELETE") && asked[2].contains("uploadId=u"));
}
