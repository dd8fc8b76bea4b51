//! A file as Slack shows it.

use serde_json::{Value, json};

use super::channels::name_of;
use super::ids::{Ids, TEAM, ts};
use crate::protocol::Message;
use crate::protocol::content::{SharedFile, Update};

impl Ids<'_> {
    /// A file of `msg`. A file belongs to one message, so it has one share.
    pub(super) fn file(&self, shared: &SharedFile, msg: &Message, details: &Update) -> Value {
        let SharedFile { file, upload, .. } = shared;
        let (seconds, user) = (msg.timestamp.unwrap_or_default() / 1000, self.user(&msg.sender_id));
        // Slack has names of its own for some endings, but released programs get the ending.
        let (mimetype, filetype) = (shared.media_type(), shared.ending());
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
