//! Writes an object: a short one with one request, a long one in parts.
//!
//! The source is read once. Each part stays in memory until the store has it, for its checksum and for repeats.

use std::io::{self, ErrorKind, Read};

use data_encoding::BASE64;
use md5::{Digest, Md5};
use parking_lot::{Condvar, Mutex};
use rusty_s3::Method;

use super::{Bucket, Request, answers};
use crate::network::http_client::{Failure, header};

/// The smallest part that S3 allows.
pub(super) const PART_BYTES: u64 = 5 << 20;
/// The most parts that it allows. They grow for an object that would need more.
const PARTS_MAX: u64 = 10_000;
const OBJECT_BYTES_MAX: u64 = 1 << 40;
/// The most parts that are in memory at a time.
const BUFFERS: usize = 4;
/// Metadata that tells which upload has made an object.
const MARK: &str = "x-amz-meta-upload";

/// Bounds the memory of all uploads to a bucket. The buffers are kept, because the allocator would keep a freed one for each thread.
#[derive(Debug)]
pub(super) struct Buffers {
    /// A stack, so that uploads in a row use only one. A leaf in the order of locks.
    free: Mutex<Vec<Vec<u8>>>,
    returned: Condvar,
}

impl Buffers {
    pub(super) fn new() -> Self {
        Self { free: vec![Vec::new(); BUFFERS].into(), returned: Condvar::new() }
    }

    /// Waits for a buffer, and lends `size` bytes of it to `body`.
    fn lend<T>(&self, size: u64, body: impl FnOnce(&mut [u8]) -> T) -> T {
        let mut free = self.free.lock();
        self.returned.wait_while(&mut free, |it| it.is_empty());
        let taken = free.pop().unwrap_or_default();
        drop(free);
        let mut buffer = scopeguard::guard(taken, |mut it| {
            it.clear();
            self.free.lock().push(it);
            self.returned.notify_one();
        });
        buffer.reserve_exact(size.max(PART_BYTES) as usize);
        buffer.resize(size as usize, 0);
        body(&mut buffer)
    }
}

impl Bucket {
    pub(super) fn upload(&self, name: &str, size: u64, source: &mut dyn Read) -> io::Result<()> {
        let object = Request::of(name);
        if size <= PART_BYTES {
            return self.put_bytes(object, size, source).map(drop);
        } else if size > OBJECT_BYTES_MAX {
            return Err(io::Error::new(ErrorKind::FileTooLarge, "an object has at most 1 TiB"));
        }
        let mark = getrandom::u64().map_err(|it| io::Error::other(it.to_string()))?.to_string();
        let begin = Request { query: &[("uploads", "")], header: Some((MARK, &mark)), ..object };
        // A lost answer leaves an upload without bytes behind.
        let id = self.repeats().run(|| {
            answers::read(
                self.send(Method::Post, begin)?,
                "InitiateMultipartUploadResult",
                |root| answers::text(root, "UploadId").map(String::from),
            )
        })?;
        let upload = Request { query: &[("uploadId", &id)], ..object };
        let parts = self.put_parts(upload, size, source);
        parts.and_then(|parts| Ok(self.complete(upload, &parts, &mark)?)).inspect_err(|_| {
            let aborted = self.repeats().run(|| self.send(Method::Delete, upload));
            if let Some(failure) = aborted.err().filter(|it| it.status != Some(404)) {
                log::warn!("parts of {self}{name} stay in the bucket: {}", failure.reason);
            }
        })
    }

    /// Sends the next `size` bytes of `source` as the body of `request`. Returns the store's tag for them.
    fn put_bytes(&self, request: Request, size: u64, source: &mut dyn Read) -> io::Result<String> {
        self.buffers.lend(size, |body| {
            source.read_exact(body)?;
            Ok(self.put_body(Request { body, ..request })?)
        })
    }

    /// Sends `request` with its body. Returns the store's tag for that.
    pub(super) fn put_body(&self, request: Request) -> Result<String, Failure> {
        // The one checksum that all makers know. Object Lock demands one.
        let sum = BASE64.encode(&Md5::digest(request.body));
        let request = Request { header: Some(("content-md5", &sum)), ..request };
        let answer = self.repeats().run(|| self.send(Method::Put, request))?;
        Ok(header(&answer, "etag").into())
    }

    /// Returns the list of the parts, as XML.
    fn put_parts(&self, upload: Request, size: u64, source: &mut dyn Read) -> io::Result<String> {
        let part_bytes = PART_BYTES.max(size.div_ceil(PARTS_MAX));
        let put = |at: u64| {
            let number = (at + 1).to_string();
            let query = &[upload.query, &[("partNumber", &number)]].concat();
            let bytes = part_bytes.min(size - at * part_bytes);
            let tag = self.put_bytes(Request { query, ..upload }, bytes, source)?;
            let tag = tag.replace('&', "&amp;").replace('<', "&lt;");
            Ok(format!("<Part><PartNumber>{number}</PartNumber><ETag>{tag}</ETag></Part>"))
        };
        (0..size.div_ceil(part_bytes)).map(put).collect()
    }

    fn complete(&self, upload: Request, parts: &str, mark: &str) -> Result<(), Failure> {
        let list = format!("<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>");
        let request = Request {
            header: Some(("content-type", "application/xml")),
            body: list.as_bytes(),
            // Some stores copy the parts now.
            timeout: Some(6 * self.timeout),
            ..upload
        };
        let completed = self.repeats().run(|| {
            let answer = self.send(Method::Post, request)?;
            answers::read(answer, "CompleteMultipartUploadResult", |_| Some(()))
        });
        // If only an answer was lost, the repeat has found no upload, but the object is there.
        completed.or_else(|failure| {
            let object = Request { query: &[], ..upload };
            let found = self.repeats().run(|| self.send(Method::Head, object));
            if found.is_ok_and(|it| header(&it, MARK) == mark) { Ok(()) } else { Err(failure) }
        })
    }
}
