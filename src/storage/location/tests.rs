//! Each builder makes a file with a location, or the same file with blanks in its place.

use flate2::Compression;
use flate2::read::ZlibDecoder;
use flate2::write::ZlibEncoder;

use super::*;

fn place(bytes: &[u8], is_there: bool, blank: u8) -> Vec<u8> {
    if is_there { bytes.into() } else { vec![blank; bytes.len()] }
}

/// With an orientation and an artist.
fn exif(is_there: bool, is_little: bool) -> Vec<u8> {
    let numbers = |fields: &[(u32, usize)]| -> Vec<u8> {
        let bytes = |&(value, count): &(u32, usize)| {
            if is_little {
                value.to_le_bytes()[..count].to_vec()
            } else {
                value.to_be_bytes()[4 - count..].to_vec()
            }
        };
        fields.iter().flat_map(bytes).collect()
    };
    let entry = |tag, kind, count, value| numbers(&[(tag, 2), (kind, 2), (count, 4), (value, 4)]);
    let gps = [
        numbers(&[(1, 2)]),
        entry(2, 5, 3, 68),
        numbers(&[0, 52, 1, 31, 1, 7, 1].map(|it| (it, 4))),
    ];
    [
        if is_little { b"II" } else { b"MM" }.into(),
        numbers(&[(42, 2), (8, 4), (3, 2)]),
        entry(0x112, 3, 1, 6),
        entry(0x13b, 2, 4, 0x0041_6e6e),
        entry(0x8825, 4, 1, 50),
        vec![0; 4],
        place(&gps.concat(), is_there, 0),
    ]
    .concat()
}

fn xmp(is_there: bool) -> Vec<u8> {
    let elements = r#"<photoshop:City>Köln</photoshop:City><e:LocationShown><li a="b"/></e:LocationShown><e:GPSx v="1"/>"#;
    [
        r#"<rdf:Description xmlns:GPS="a" dc:title="计划""#.into(),
        place(br#" exif:GPSLatitude="52,31N" drone-dji:Longitude='13.4'"#, is_there, b' '),
        b">".into(),
        place(elements.as_bytes(), is_there, b' '),
        b"<dc:rights>ours</dc:rights></rdf:Description>".into(),
    ]
    .concat()
}

fn iptc(is_there: bool) -> Vec<u8> {
    let start = b"8BIM\x03\xed\x02ab\0\0\0\0\x01x\08BIM\x04\x04\0\0\0\0\0\x11\x1c\x02\x78\0\x03tea\x1c\x02\x5a\0\x04";
    [start.into(), place(b"Bonn", is_there, b' '), vec![0]].concat()
}

/// With a second picture and a video after its end.
fn jpeg(is_there: bool) -> Vec<u8> {
    let segment = |marker: u8, parts: &[&[u8]]| {
        let data = parts.concat();
        [&[0xff, marker], &(data.len() as u16 + 2).to_be_bytes(), &data[..]].concat()
    };
    let (text, pixels) = (xmp(is_there), b"\xff\xda\0\x02pix\xff\0els\xff\xd9");
    [
        b"\xff\xd8".into(),
        segment(0xe1, &[b"Exif\0\0", &exif(is_there, true)]),
        segment(0xe1, &[b"http://ns.adobe.com/xap/1.0/\0", &text]),
        segment(0xe1, &[XMP_PIECE, &[0; 40], &text[..60]]),
        segment(0xe1, &[XMP_PIECE, &[0; 40], &text[60..]]),
        segment(0xed, &[b"Photoshop 3.0\0", &iptc(is_there)]),
        pixels.into(),
        b"\xff\xd8".into(),
        segment(0xe1, &[b"Exif\0\0", &exif(is_there, false)]),
        pixels.into(),
        video(is_there),
    ]
    .concat()
}

/// As Android, iOS and `ffmpeg` write the place. HEIC has its Exif in the same container.
fn video(is_there: bool) -> Vec<u8> {
    let ffmpeg = b"\0\0\0\0\x55\xc4\0\0\0\x0d\x67\xae\0\x34\x85\x1e\0\0\0\0earth\0\0";
    [
        b"\0\0\0\x0cftypmp42\0\0\0\x1e\xa9xyz\0\x12\x15\xc7".into(),
        place(b"+52.5200+013.4050/", is_there, b' '),
        b"data\0\0\0\x01-".into(),
        place(b"-33.8688+151.2093+012.345/", is_there, b' '),
        if is_there { b"\0\0\0\x23loci" } else { b"\0\0\0\x23free" }.into(),
        place(ffmpeg, is_there, 0),
        b"1.2-3/ +1.5/ Exif\0\0".into(),
        exif(is_there, false),
    ]
    .concat()
}

fn webp(is_there: bool) -> Vec<u8> {
    [
        b"RIFF\0\0\0\0WEBPEXIF\x5c\0\0\0".into(),
        exif(is_there, true),
        b"XMP \xff\0\0\0".into(),
        xmp(is_there),
    ]
    .concat()
}

fn gif(is_there: bool) -> Vec<u8> {
    [b"GIF89a\x21\xff\x0bXMP DataXMP".into(), xmp(is_there), (0..=255).rev().collect()].concat()
}

fn png(chunks: &[Vec<u8>]) -> Vec<u8> {
    let framed = |it: &Vec<u8>| {
        [&(it.len() as u32 - 4).to_be_bytes(), &it[..], &crc32fast::hash(it).to_be_bytes()].concat()
    };
    b"\x89PNG\r\n\x1a\n".iter().copied().chain(chunks.iter().flat_map(framed)).collect()
}

fn profile(block: &[u8]) -> Vec<u8> {
    let lines: Vec<_> = block.chunks(36).map(hex::encode).collect();
    format!("\nexif\n{:8}\n{}\n", block.len(), lines.join("\n")).into()
}

fn plain_png(is_there: bool) -> Vec<u8> {
    png(&[
        b"tEXtmxfile\0the source of a diagram".into(),
        [b"eXIf".into(), exif(is_there, true)].concat(),
        [b"iTXtXML:com.adobe.xmp\0\0\0\0\0".into(), xmp(is_there)].concat(),
        [b"tEXtRaw profile type exif\0".into(), profile(&exif(is_there, true))].concat(),
        [b"tEXtRaw profile type iptc\0".into(), profile(&iptc(is_there))].concat(),
        [
            if is_there { b"tEXt" } else { b"frEe" }.into(),
            place(b"exif:GPSLatitude\x0052/1", is_there, 0),
        ]
        .concat(),
        b"IEND".into(),
    ])
}

const FORMATS: [fn(bool) -> Vec<u8>; 6] = [jpeg, video, webp, gif, plain_png, |it| exif(it, true)];

fn cleaned(bytes: Vec<u8>) -> (bool, Vec<u8>) {
    let mut file = Cursor::new(bytes);
    (remove(&mut file).unwrap(), file.into_inner())
}

#[test]
fn only_the_location_is_removed() {
    for (number, make) in FORMATS.iter().enumerate() {
        assert_eq!(cleaned(make(true)), (true, make(false)), "{number}");
        assert_eq!(cleaned(make(false)), (false, make(false)), "{number}");
    }
}

#[test]
fn a_file_that_is_no_photo_stays_as_it_is() {
    let log = [b"log: ".into(), jpeg(true)].concat();
    assert_eq!(cleaned(log.clone()), (false, log));
}

#[test]
fn a_location_is_found_across_the_end_of_a_window() {
    for before in (0..jpeg(true).len()).step_by(41) {
        let file = |is_there| {
            [b"\xff\xd8\xff".into(), vec![1; (1 << 20) - before], jpeg(is_there)].concat()
        };
        assert!(cleaned(file(true)).1 == file(false), "{before}");
    }
}

#[test]
fn packed_text_of_a_png_is_packed_again() {
    let start = b"zTXtRaw profile type exif\0\0";
    let mut packer = ZlibEncoder::new(start.to_vec(), Compression::default());
    packer.write_all(&profile(&exif(true, true))).unwrap();
    let (_, file) = cleaned(png(&[packer.finish().unwrap()]));
    let (chunk, mut text) = (&file[12..file.len() - 4], Vec::new());
    ZlibDecoder::new(chunk.strip_prefix(start).unwrap()).read_to_end(&mut text).unwrap();
    assert_eq!(text, profile(&exif(false, true)));
    assert_eq!(file, png(&[chunk.into()]));
}

#[test]
fn overlapping_blocks_are_refused_and_take_no_quadratic_time() {
    let blocks = b"8BIM\x04\x04\0\0\0\xff\xff\xff".repeat(50_000);
    let error = remove(&mut Cursor::new([b"\xff\xd8\xff".into(), blocks].concat())).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unsupported);
}

proptest::proptest! {
    #[test]
    fn a_damaged_file_keeps_its_length(
        format in 0..FORMATS.len(),
        length in 0..1500_usize,
        changes in proptest::collection::vec((0..1500_usize, proptest::sample::select(&[0, 1, 0x80, 0xff][..])), 0..4),
    ) {
        let mut file = FORMATS[format](true);
        file.truncate(length);
        for (at, byte) in changes {
            if let Some(old) = file.get_mut(at) {
                *old = byte;
            }
        }
        check(&file);
    }
}
