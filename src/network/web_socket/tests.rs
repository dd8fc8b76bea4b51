//! WebSocket frames through the decoder, cut at every position.

use proptest::prelude::*;

use super::*;
use crate::network::framing::{Decoder, Framing};

const TEXT: OpCode = OpCode::Data(Data::Text);
const PART: OpCode = OpCode::Data(Data::Continue);
const PING: OpCode = OpCode::Control(Control::Ping);
const CLOSE: OpCode = OpCode::Control(Control::Close);

/// A frame as a browser sends it.
fn frame(opcode: OpCode, is_final: bool, body: &[u8]) -> Vec<u8> {
    let mask = [0x11, 0x7b, 0x0a, 0xff];
    let masked: Vec<u8> = body.iter().zip(mask.iter().cycle()).map(|(a, b)| a ^ b).collect();
    let mut out = Vec::new();
    let head = FrameHeader { opcode, is_final, mask: Some(mask), ..FrameHeader::default() };
    head.format(masked.len() as u64, &mut out).unwrap();
    out.extend(masked);
    out
}

fn chat(message_id: &str) -> Vec<u8> {
    format!("{{\"message_id\":\"{message_id}\",\n\"type\":\"CHAT\",\"content\":\"hü\"}}").into()
}

/// The ids of messages and the codes of errors, the pongs, and the Close frame.
type Seen = (Vec<String>, Vec<u8>, Option<Vec<u8>>);

fn decode<'a>(pieces: impl IntoIterator<Item = &'a [u8]>, bytes_max: usize) -> Seen {
    let mut decoder = Decoder::new(bytes_max);
    decoder.upgrade();
    let (mut items, mut pongs) = (Vec::new(), Vec::new());
    for piece in pieces {
        assert!(decoder.is_at_rest(), "nothing may be read into its buffer");
        decoder.push(piece);
        while let Some(item) = decoder.next_message() {
            items.push(
                item.map_or_else(|error| error.content.code.as_str().into(), |msg| msg.message_id),
            );
        }
        pongs.extend(decoder.take_pongs());
    }
    (items, pongs, decoder.goodbye().map(<[u8]>::to_vec))
}

/// Decodes `stream` cut into two pieces at each position, and byte by byte.
fn check_every_cut(stream: &[u8], bytes_max: usize) -> Seen {
    let seen = decode([stream], bytes_max);
    for cut in 0..=stream.len() {
        let (left, right) = stream.split_at(cut);
        assert_eq!(decode([left, right], bytes_max), seen, "cut at {cut}");
    }
    assert_eq!(decode(stream.chunks(1), bytes_max), seen, "byte by byte");
    seen
}

#[test]
fn messages_in_one_frame_or_in_parts_with_a_ping_between_are_the_same() {
    let (a, b, c) = (chat("a"), chat("b"), chat("c"));
    let stream = [
        frame(TEXT, true, &a),
        frame(TEXT, false, &b[..5]),
        frame(PING, true, b"x\ny"),
        frame(PART, false, b""),
        frame(PART, true, &b[5..]),
        frame(OpCode::Data(Data::Binary), true, &c),
        frame(OpCode::Control(Control::Pong), true, b"never asked"),
    ]
    .concat();
    let mut pong = Vec::new();
    put_frame(OpCode::Control(Control::Pong), b"x\ny", &mut pong);
    let expected = ["a", "b", "c"].map(String::from).to_vec();
    assert_eq!(check_every_cut(&stream, 100), (expected, pong, None));
}

#[test]
fn frames_that_came_with_the_request_for_the_upgrade_are_not_lost() {
    let mut decoder = Decoder::new(100);
    decoder.push(&frame(TEXT, true, &chat("a")));
    decoder.upgrade();
    assert_eq!(decoder.next_message().unwrap().unwrap().message_id, "a");
}

#[test]
fn nothing_is_read_after_a_close() {
    let stream = [
        frame(TEXT, true, &chat("a")),
        frame(CLOSE, true, b"\x03\xe8"),
        frame(TEXT, true, &chat("b")),
    ];
    let (items, _, end) = check_every_cut(&stream.concat(), 100);
    assert_eq!((items, end), (vec!["a".to_string()], Some(b"\x88\x02\x03\xe8".to_vec())));
}

#[test]
fn a_side_that_breaks_the_rules_is_told_which() {
    let unmasked = {
        let mut out = Vec::new();
        put(&chat("b"), &mut out);
        out
    };
    let mut compressed = frame(TEXT, true, b"{}");
    compressed[0] |= 0x40;
    let table = [
        (unmasked, "a client must mask its frames"),
        (compressed, "no extension was agreed on"),
        (frame(PART, true, b"{}"), "a part without a beginning"),
        (
            [frame(TEXT, false, b"{"), frame(TEXT, true, b"}")].concat(),
            "a message begins inside another one",
        ),
        (frame(PING, false, b""), "a control frame is short and whole"),
        (frame(PING, true, &[b'x'; 126]), "a control frame is short and whole"),
        (frame(OpCode::Data(Data::Reserved(3)), true, b"{}"), "unknown kind of frame"),
    ];
    for (broken, reason) in table {
        let stream = [frame(TEXT, true, &chat("a")), broken, frame(TEXT, true, &chat("c"))];
        let (items, _, end) = check_every_cut(&stream.concat(), 200);
        assert_eq!((items, end), (vec!["a".into()], Some(close_frame(PROTOCOL_ERROR, reason))));
    }
}

#[test]
fn a_message_over_the_limit_is_refused_before_all_of_it_came() {
    let body = chat("a");
    assert_eq!(check_every_cut(&frame(TEXT, true, &body), body.len()).0, ["a"]);
    let parts = [frame(TEXT, false, &body), frame(PART, false, b" ")].concat();
    assert_eq!(check_every_cut(&parts, body.len()).0, ["FRAME_TOO_LONG"]);
    // A length of 2^64 - 1 reserves nothing.
    let endless = [&[0x81, 0xff][..], &[0xff; 8], &[0; 4], &[b'{'; 20]].concat();
    assert_eq!(check_every_cut(&endless, 10).0, ["FRAME_TOO_LONG"]);
}

#[test]
fn a_frame_has_the_length_that_is_counted_for_it() {
    for bytes in [0, 1, 125, 126, 65_535, 65_536] {
        let mut frame = Vec::new();
        Framing::WebSocket.put(&vec![b' '; bytes], &mut frame);
        assert_eq!(frame.len(), Framing::WebSocket.framed_bytes(bytes));
    }
}

proptest! {
    #[test]
    fn any_frames_in_any_pieces_give_the_same_and_never_panic(
        frames in prop::collection::vec((0u8..16, any::<bool>(), prop::collection::vec(any::<u8>(), 0..200)), 0..8),
        noise in prop::collection::vec(any::<u8>(), 0..20),
        piece in 1usize..50,
    ) {
        let frames = frames.iter().map(|(opcode, is_final, body)| frame((*opcode).into(), *is_final, body));
        let stream = [frames.collect::<Vec<_>>().concat(), noise].concat();
        prop_assert_eq!(decode(stream.chunks(piece), 150), decode([&stream[..]], 150));
    }
}
