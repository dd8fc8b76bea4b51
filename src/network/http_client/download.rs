//! A body that goes on where it was cut or has stalled.

use std::io::{self, Read};

use ureq::http::Response;
use ureq::{Body, BodyReader};

use super::{Failure, Repeats, header};

/// After this many new bytes, earlier failures no longer count. So a long download survives any number of them.
const PROGRESS_BYTES: u64 = 256 * 1024;

/// The header `Range` for the bytes from `offset` on, unless these are all.
pub(crate) fn range_from(offset: u64) -> Option<String> {
    (offset > 0).then(|| format!("bytes={offset}-"))
}

/// See the module.
pub(crate) struct Download<F> {
    /// What errors call the server.
    who: &'static str,
    ask: F,
    repeats: Repeats,
    /// `None` after a failure.
    body: Option<BodyReader<'static>>,
    /// The tag and the length of the first answer. Bytes of two versions are never joined.
    version: (String, Option<u64>),
    offset: u64,
}

impl<F: FnMut(u64) -> Result<Response<Body>, Failure>> Download<F> {
    /// `ask` makes one attempt to get the bytes [from an offset](range_from) on.
    pub(crate) fn begin(
        who: &'static str,
        mut repeats: Repeats,
        mut ask: F,
    ) -> Result<Self, Failure> {
        let answer = repeats.run(|| ask(0))?;
        let version = (header(&answer, "etag").into(), answer.body().content_length());
        let body = Some(answer.into_body().into_reader());
        Ok(Self { who, ask, repeats, body, version, offset: 0 })
    }

    fn resume(&mut self) -> Result<BodyReader<'static>, Failure> {
        let (answer, who) = ((self.ask)(self.offset)?, self.who);
        let changed =
            || Failure::permanent(format!("{who} has changed a file during its download"));
        // A server may ignore the range.
        let start = if answer.status() == 206 { self.offset } else { 0 };
        let length = answer.body().content_length().map(|rest| rest.saturating_add(start));
        if header(&answer, "etag") != self.version.0
            || length.zip(self.version.1).is_some_and(|(new, old)| new != old)
            || start > 0
                && !header(&answer, "content-range").starts_with(&format!("bytes {start}-"))
        {
            return Err(changed());
        }
        let mut known = answer.into_body().into_reader().take(self.offset - start);
        io::copy(&mut known, &mut io::sink()).map_err(|it| Failure::unanswered(who, it))?;
        if known.limit() == 0 { Ok(known.into_inner()) } else { Err(changed()) }
    }

    fn read_once(&mut self, buffer: &mut [u8]) -> Result<usize, Failure> {
        let mut body = self.body.take().map_or_else(|| self.resume(), Ok)?;
        let count = body.read(buffer).map_err(|it| Failure::unanswered(self.who, it))?;
        if self.offset % PROGRESS_BYTES + count as u64 >= PROGRESS_BYTES {
            self.repeats.forget_failures();
        }
        self.offset += count as u64;
        self.body = Some(body);
        Ok(count)
    }
}

impl<F: FnMut(u64) -> Result<Response<Body>, Failure>> Read for Download<F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !buffer.is_empty() {
            match self.read_once(buffer) {
                Ok(count) => return Ok(count),
                Err(failure) => self.repeats.wait_after(failure)?,
            }
        }
        Ok(0)
    }
}
