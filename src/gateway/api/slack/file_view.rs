//! A file as Slack shows it. Its type is only reported: the headers of a download never depend on a file's name.

use serde_json::{Value, json};

use super::channels::name_of;
use super::ids::{Ids, TEAM, ts};
use crate::protocol::Message;
use crate::protocol::content::{SharedFile, Update};

/// The server recognises these by their bytes, so a name alone does not make a file one of them.
const RECOGNISED: [&str; 4] = ["image/png", "image/jpeg", "image/gif", "image/webp"];
const BINARY: &str = "application/octet-stream";

/// The `mimetype` and the `filetype` of a file with this `name`. `media` is the type that its bytes have shown. Slack has names of its
/// own for some endings, but released programs get the ending.
pub(super) fn types_of(name: &str, media: Option<&str>) -> (String, String) {
    let ending = name.rsplit_once('.').map_or("binary", |(_, ending)| ending).to_lowercase();
    let named = mime_guess::from_ext(&ending).first_raw().filter(|name| !RECOGNISED.contains(name));
    (media.or(named).unwrap_or(BINARY).into(), ending)
}

impl Ids<'_> {
    /// A file of `msg`. A file belongs to one message, so it has one share.
    pub(super) fn file(&self, shared: &SharedFile, msg: &Message, details: &Update) -> Value {
        let SharedFile { file, upload, media } = shared;
        let (seconds, user) = (msg.timestamp.unwrap_or_default() / 1000, self.user(&msg.sender_id));
        let (mimetype, filetype) = types_of(&upload.name, media.as_deref());
        let address = format!("{}/api/v1/files/{file}", self.base);
        let (channel, (title, is_private)) =
            (self.channel(&msg.room_id), self.server.title_of(&msg.room_id));
        let (list, scope) = match msg.room_id.partners() {
            Some(_) => ("ims", "private"),
            None if is_private => ("groups", "private"),
            None => ("channels", "public"),
        };
        let context = details.context.clone().unwrap_or_default();
        let mut share = json!({
            "ts": ts(context.moment),
            "channel_name": name_of(&msg.room_id, &title),
            "team_id": TEAM,
            "share_user_id": user,
            "reply_count": details.replies,
        });
        if let Some(root) = context.root {
            share["thread_ts"] = ts(root).into();
        }
        let mut view = json!({
            "id": format!("F{file:08}"),
            "name": upload.name,
            "title": upload.name,
            "size": upload.size,
            "mimetype": mimetype,
            "filetype": filetype,
            "pretty_type": filetype.to_uppercase(),
            "created": seconds,
            "timestamp": seconds,
            "user": user,
            "mode": "hosted",
            "is_external": false,
            "is_public": scope == "public",
            "permalink": self.permalink(msg),
            "url_private": address,
            "url_private_download": address,
            "comments_count": 0,
            "shares": { scope: { &channel: [share] } },
            "channels": [],
            "groups": [],
            "ims": [],
        });
        view[list] = json!([channel]);
        view
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_count_before_a_name() {
        for (name, media, expected) in [
            ("Report.PDF", None, "application/pdf pdf"),
            ("a.csv", None, "text/csv csv"),
            ("a.b.txt", None, "text/plain txt"),
            ("photo.png", Some("image/jpeg"), "image/jpeg png"),
            ("no-picture.png", None, "application/octet-stream png"),
            ("Makefile", None, "application/octet-stream binary"),
            ("a.unheard", None, "application/octet-stream unheard"),
        ] {
            let (mimetype, filetype) = types_of(name, media);
            assert_eq!(format!("{mimetype} {filetype}"), expected);
        }
    }
}
