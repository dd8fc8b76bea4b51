//! Sends the pictures of the team's own emoji, and its logo.

use std::io::{Read, Write};

use super::posts::Sender;
use super::records::ImportError;
use super::spool_fault;
use crate::domain::emoji::{LOGO, OWN_MAX, PICTURE_BYTES_MAX, own_name};
use crate::domain::ids::Name;
use crate::protocol::content::import::{EMOJI_UPLOADER, ImportItem};
use crate::protocol::content::{Upload, media_of};

pub(super) fn send_all(sender: &mut Sender) -> Result<(), ImportError> {
    let Sender { plan, export, link, file_bytes_max, .. } = sender;
    let most = PICTURE_BYTES_MAX.min(file_bytes_max.unwrap_or(0));
    for picture in std::mem::take(&mut plan.pictures) {
        let mut bytes = Vec::new();
        if let Some(input) = export.open(&picture)? {
            let damaged = |error| {
                ImportError(format!(
                    "the emoji {:?} is damaged or incomplete: {error}",
                    picture.name
                ))
            };
            input.take(most + 1).read_to_end(&mut bytes).map_err(damaged)?;
        }
        let size = bytes.len() as u64;
        let (typed, is_logo) =
            (picture.name.split_whitespace().collect::<Vec<_>>().join("-"), picture.name == LOGO);
        let problem = match if is_logo { Some(typed) } else { own_name(&typed) } {
            _ if is_logo && plan.emoji.contains(LOGO) => {
                "the logo, because the team has or had one"
            }
            Some(name) if plan.emoji.contains(&name) => {
                "pictures of emoji whose names the team has or had"
            }
            None => "emoji whose names are not valid here, or are those of standard emoji",
            _ if plan.emoji.len() >= OWN_MAX => "emoji after the first 2,000",
            _ if size > most => "emoji above 512 KiB or --file-bytes-max",
            _ if media_of(&bytes).is_none() => "emoji that are no PNG, GIF, JPEG or WebP pictures",
            Some(name) => {
                if let Some(link) = link {
                    let mut copy = tempfile::tempfile().map_err(spool_fault)?;
                    copy.write_all(&bytes).map_err(spool_fault)?;
                    let upload = Upload { name: name.clone(), size, ..Upload::default() };
                    let file = link.upload(&Name::resembling(EMOJI_UPLOADER), upload, copy)?;
                    link.push(ImportItem::Emoji(name.clone(), file))?;
                }
                plan.emoji.insert(name);
                if is_logo {
                    plan.report.of_team.add("logo", "");
                } else {
                    plan.report.added.emoji += 1;
                }
                continue;
            }
        };
        plan.report.left_out.add(problem, &picture.name);
    }
    Ok(())
}
