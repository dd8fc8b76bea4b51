//! A bucket of a store that speaks S3. It uses only the address and the credentials that the operator has given.
//!
//! Every request is safe to repeat, and is repeated.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::{self, Read};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use rusty_s3::{Method, UrlStyle};
use ureq::http::{self, Response};
use ureq::{Agent, AsSendBody, Body};

use self::answers::Page;
use self::credentials::CredentialsFile;
use super::Objects;
use crate::domain::outbound::Outbound;
use crate::network::http_client::{self, Download, Failure, Repeats, header, range_from, time_for};

mod answers;
mod credentials;
#[cfg(test)]
mod tests;
mod upload;

pub(crate) use credentials::Keys;

const WHO: &str = "the object store";
/// How long after its first failure a request is repeated.
const PATIENCE: Duration = Duration::from_secs(30);
/// The same for the question whether an object exists, for which a person may wait.
const SHORT_PATIENCE: Duration = Duration::from_secs(8);
/// How long a signature is valid, in seconds.
const SIGNED_FOR_S: u64 = 900;
/// The size of a usual page of a list, in bytes.
const PAGE_BYTES: u64 = 512 * 1024;

/// How a store is reached.
pub(crate) struct Store<'a> {
    pub(crate) endpoint: &'a str,
    pub(crate) region: &'a str,
    /// Whether the name of a bucket is a part of the host, and not of the path.
    pub(crate) has_virtual_hosts: bool,
    pub(crate) credentials: Keys<'a>,
    pub(crate) outbound: Outbound,
}

/// See the module. Its clones share their connections.
#[derive(Clone, Debug)]
pub(crate) struct Bucket {
    address: rusty_s3::Bucket,
    /// Empty, or with a slash at its end.
    prefix: String,
    credentials: Arc<CredentialsFile>,
    agent: Agent,
    timeout: Duration,
    buffers: Arc<upload::Buffers>,
}

/// A request without its method.
#[derive(Clone, Copy, Default)]
struct Request<'a> {
    /// That of the object. `None` for the bucket itself.
    name: Option<&'a str>,
    query: &'a [(&'a str, &'a str)],
    /// Its name is in lower case.
    header: Option<(&'a str, &'a str)>,
    /// Whether it must fail if the object exists.
    is_new: bool,
    body: &'a [u8],
    /// About how long the answer is.
    answer_bytes: u64,
    /// In place of the usual one.
    timeout: Option<Duration>,
}

impl<'a> Request<'a> {
    fn of(name: &'a str) -> Self {
        Self { name: Some(name), ..Self::default() }
    }
}

impl Bucket {
    /// The objects below `prefix` in the bucket `name`. Sends nothing yet.
    pub(crate) fn new(store: &Store, name: &str, prefix: &str) -> Result<Self, String> {
        let (style, hint) = if store.has_virtual_hosts {
            (
                UrlStyle::VirtualHost,
                "; --s3-addressing host needs a domain, and a bucket in lower case",
            )
        } else {
            (UrlStyle::Path, "")
        };
        let wrong = |it: &dyn fmt::Display| format!("--s3-endpoint {:?}: {it}", store.endpoint);
        let url = store.endpoint.parse().map_err(|error| wrong(&error))?;
        let address = rusty_s3::Bucket::new(url, style, name.to_string(), store.region.to_string());
        Ok(Self {
            address: address.map_err(|error| wrong(&error) + hint)?,
            prefix: prefix.into(),
            credentials: CredentialsFile::open(store.credentials)?.into(),
            agent: http_client::config(&store.outbound).build().into(),
            timeout: store.outbound.timeout,
            buffers: upload::Buffers::new().into(),
        })
    }

    fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    fn repeats(&self) -> Repeats {
        Repeats::new(self.timeout, PATIENCE)
    }

    /// Makes one attempt. A refusal is a failure.
    fn send(&self, method: Method, request: Request) -> Result<Response<Body>, Failure> {
        let answer = match method {
            Method::Put | Method::Post => self.send_signed(method, request, request.body),
            _ => self.send_signed(method, request, ()),
        };
        let url = self.address.base_url().as_str();
        match answer.map_err(|error| Failure::unreached(WHO, (&self.agent, url), error))? {
            answer if answer.status().is_success() => Ok(answer),
            answer => Err(answers::refusal(answer, &self.address, request.name.is_none())),
        }
    }

    #[expect(clippy::disallowed_methods, reason = "the store compares the time with its own")]
    fn send_signed(
        &self,
        method: Method,
        request: Request,
        body: impl AsSendBody,
    ) -> Result<Response<Body>, ureq::Error> {
        let (credentials, mut query) = (self.credentials.current(), request.query.to_vec());
        query.sort_unstable();
        // In the order of their names.
        let headers =
            request.header.into_iter().chain(request.is_new.then_some(("if-none-match", "*")));
        let url = rusty_s3::signing::sign(
            &SystemTime::now().try_into().unwrap_or_default(),
            method,
            self.address.object_url(&request.name.map_or_default(|it| self.key(it))),
            credentials.key(),
            credentials.secret(),
            credentials.token(),
            self.address.region(),
            SIGNED_FOR_S,
            query.into_iter(),
            // A gateway in front of the store may drop the range.
            headers.clone().filter(|(name, _)| *name != "range"),
        );
        let mut head = http::Request::builder().method(method.to_str()).uri(url.as_str());
        for (name, value) in headers {
            head = head.header(name, value);
        }
        let timeout = request.timeout.unwrap_or(self.timeout);
        let limit = time_for(request.answer_bytes.max(request.body.len() as u64), timeout);
        let whole = self.agent.configure_request(head.body(body)?);
        self.agent.run(whole.timeout_per_read(Some(timeout)).timeout_global(Some(limit)).build())
    }

    /// A page of the keys that begin with `prefix`. `more` is added to the query.
    fn page(&self, prefix: &str, more: Option<(&str, &str)>) -> Result<Page, Failure> {
        let mut query = vec![("list-type", "2"), ("encoding-type", "url"), ("prefix", prefix)];
        query.extend(more);
        let request = Request { query: &query, answer_bytes: PAGE_BYTES, ..Request::default() };
        answers::read(self.send(Method::Get, request)?, "ListBucketResult", Page::of)
    }

    /// As [`Self::send`], for an object that may be missing. That is always a failure with 404.
    fn reach(&self, method: Method, request: Request) -> Result<Response<Body>, Failure> {
        self.send(method, request).or_else(|failure| {
            // Some stores answer 403 for a missing object. The list also gives the reason that an answer to HEAD lacks.
            if matches!(failure.status, Some(400 | 403)) {
                let key = self.key(request.name.unwrap_or_default());
                let page = self.page(&key, Some(("max-keys", "1")))?;
                let is_sure = page.next.is_none() || !page.sizes.is_empty();
                if failure.status == Some(403) && is_sure && !page.sizes.contains_key(&key) {
                    let reason = format!("{WHO} has no object {key}");
                    return Err(Failure { reason, status: Some(404), pause: None });
                }
            }
            Err(failure)
        })
    }
}

impl fmt::Display for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "s3://{}/{}", self.address.name(), self.prefix)
    }
}

impl Objects for Bucket {
    fn put(&self, name: &str, size: u64, source: &mut dyn Read) -> io::Result<()> {
        self.upload(name, size, source)
    }

    fn put_new(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let put = |is_new| self.put_body(Request { is_new, body: bytes, ..Request::of(name) });
        match put(true) {
            // The object exists, or another client is writing it.
            Ok(_) | Err(Failure { status: Some(409 | 412), .. }) => Ok(()),
            // This store has no conditional writes.
            Err(Failure { status: Some(400 | 501), .. }) => Ok(put(false).map(drop)?),
            Err(failure) => Err(failure.into()),
        }
    }

    fn size(&self, name: &str) -> io::Result<Option<u64>> {
        let mut repeats = Repeats::new(self.timeout, SHORT_PATIENCE);
        let answer = match repeats.run(|| self.reach(Method::Head, Request::of(name))) {
            Err(Failure { status: Some(404), .. }) => return Ok(None),
            answer => answer?,
        };
        let size = header(&answer, "content-length").parse();
        size.map(Some)
            .map_err(|_| io::Error::other("the object store's answer lacks the size of the object"))
    }

    fn get(&self, name: &str, size: u64) -> io::Result<Box<dyn Read>> {
        let (bucket, name) = (self.clone(), name.to_string());
        let ask = move |offset| {
            let range = range_from(offset);
            let header = range.as_deref().map(|it| ("range", it));
            bucket.reach(Method::Get, Request { header, answer_bytes: size, ..Request::of(&name) })
        };
        Ok(Box::new(Download::begin(WHO, self.repeats(), ask)?.take(size)))
    }

    fn delete(&self, name: &str) -> io::Result<()> {
        match self.repeats().run(|| self.reach(Method::Delete, Request::of(name))) {
            Ok(_) | Err(Failure { status: Some(404), .. }) => Ok(()),
            Err(failure) => Err(failure.into()),
        }
    }

    fn list(&self, folder: &str) -> io::Result<BTreeMap<String, u64>> {
        let (prefix, mut all) = (self.key(folder), BTreeMap::new());
        let (mut next, mut seen) = (None::<(&str, String)>, BTreeSet::new());
        loop {
            let more = next.as_ref().map(|(name, value)| (*name, &**value));
            let page = self.repeats().run(|| self.page(&prefix, more))?;
            for (key, size) in page.sizes {
                all.extend(key.strip_prefix(&prefix).map(|rest| (rest.to_string(), size)));
            }
            match page.next {
                None => return Ok(all),
                Some(new) if seen.insert(new.clone()) => next = Some(new),
                Some(_) => return Err(io::Error::other("the object store's list has no end")),
            }
        }
    }

    fn is_shared(&self) -> bool {
        true
    }
}
