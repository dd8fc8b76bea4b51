//! What the window asks the servers, and what it does with their answers and notices.

use super::typing::Pace;
use super::{Errand, Window};
use crate::cli::render::formatted;
use crate::client::answer::{Answer, Notice};
use crate::domain::UserId;
use crate::protocol::content::quotation::Quotation;
use crate::protocol::content::reach::ReachRequest;
use crate::protocol::content::{FilePath, Follow, Notify};
use crate::protocol::{Message, OptIn, Refusal, Request};

/// The notices that the window shows.
pub(in crate::cli) const NOTICES: [OptIn; 5] =
    [OptIn::Update, OptIn::Typing, OptIn::Rooms, OptIn::People, OptIn::Command];

/// What a command waits for.
#[derive(Debug, Default)]
pub(in crate::cli) struct Awaited {
    /// The id of the user's last message, until it is acknowledged or refused.
    pub(in crate::cli) sent: Option<String>,
    /// The id of the last message that was acknowledged or refused.
    settled: Option<String>,
    /// Whether a command makes a room, and has not opened the room yet.
    pub(in crate::cli) is_creating: bool,
    /// The answer to its CREATE: the room, or the reason of a refusal.
    pub(in crate::cli) created: Option<Result<String, String>>,
    /// The answer to the last UPLOAD or DOWNLOAD.
    pub(in crate::cli) path: Option<Result<FilePath, String>>,
    /// The room to start in, until the account's list shows whether there is a better one.
    pub(in crate::cli) first_room: Option<String>,
}

impl Window {
    /// Call if the client receives [`NOTICES`], and the design has them.
    pub(in crate::cli) fn begin_notices(&mut self) {
        self.pace = Some(Pace::default());
        self.refresh();
    }

    pub(in crate::cli) fn has_notices(&self) -> bool {
        self.pace.is_some()
    }

    /// Whether the server has answered a request that needs accounts.
    pub(in crate::cli) fn has_account_features(&self) -> bool {
        self.people.is_answered
    }

    /// Call when notices may have been missed.
    pub(super) fn refresh(&mut self) {
        (self.people.listing.is_stale, self.account.listing.is_stale) = (true, true);
    }

    pub(super) fn ask(&mut self, request: impl Into<Message<Request>>) {
        self.errands.push(Errand::Ask(Box::new(request.into())));
    }

    /// Asks whom the mentions in `text` miss in `room`. The answer is printed when it comes.
    pub(in crate::cli) fn check_mentions(&mut self, text: &str, room: &str) {
        if self.people.is_answered && !room.is_empty() {
            self.errands.extend(
                ReachRequest::message(text, room).map(|request| Errand::Ask(request.into())),
            );
        }
    }

    /// The commands to suggest: the built-in ones, and those of bots.
    pub(super) fn command_words(&self) -> Vec<String> {
        let of_bots = self.account.bot_commands.keys().map(|name| format!("/{name}"));
        crate::cli::command::words(&self.design).chain(of_bots).map(|word| word + " ").collect()
    }

    /// What the client has to do now.
    pub(in crate::cli) fn take_errands(&mut self) -> Vec<Errand> {
        // The list of rooms may name the new room first. A join in the background would hide "you joined".
        if self.awaited.is_creating {
            return Vec::new();
        }
        if self.has_notices() {
            let due = [self.people.requests(), self.account.requests()];
            due.into_iter().flatten().for_each(|request| self.ask(request));
        }
        std::mem::take(&mut self.errands)
    }

    /// Call when the user has sent the message `id`.
    pub(in crate::cli) fn sent(&mut self, id: String) {
        // The printer thread may have been faster.
        self.awaited.sent = Some(id).filter(|id| self.awaited.settled.as_ref() != Some(id));
    }

    /// Call when the message `id` is acknowledged or refused.
    pub(super) fn settled(&mut self, id: &str) {
        self.awaited.sent.take_if(|sent| sent == id);
        self.awaited.settled = Some(id.into());
    }

    /// Tells the servers what was shown.
    pub(in crate::cli) fn send_markers(&mut self) {
        self.account.take_markers().into_iter().for_each(|request| self.ask(request));
    }

    /// The lines to print for `notice`.
    pub(super) fn lines_of_notice(&mut self, notice: &Notice) -> Option<String> {
        match notice {
            Notice::Updated(message, update) => return self.on_update(message, update),
            Notice::Typing { room, name } => return self.on_typing(room, name),
            Notice::CommandReply { bot, text } => {
                let head =
                    self.remark(&format!("{} answers, only to you:", self.people.called(bot)));
                return Some(format!("{head}{}\n", formatted(text, self.style, "")));
            }
            Notice::RoomsChanged => self.account.listing.is_stale = true,
            Notice::PeopleChanged => self.people.listing.is_stale = true,
            Notice::Other => {}
        }
        None
    }

    /// The lines to print for `answer`, or the refusal to show.
    pub(super) fn lines_of_answer(&mut self, answer: Answer) -> Result<String, Refusal> {
        Ok(match answer {
            Answer::People(asked, page) => self.on_people(asked, page.map_err(refusal)),
            Answer::Rooms(page) => self.on_rooms(page.ok()),
            Answer::Directory(page) => self.on_directory(page.ok()),
            Answer::Roster(room, page) => self.on_roster(&room, page.unwrap_or_default()),
            Answer::Inbox(asked, page) => self.on_inbox(asked, page.map_err(refusal)),
            Answer::Thread(room, asked, page) => self.on_thread(&room, asked, page?),
            Answer::Marked(room, page) => self.on_marked(&room, &page?),
            Answer::Quotation(index, quotation) => {
                let summary = quotation.as_ref().ok().and_then(Quotation::summary);
                let late = index.and_then(|index| self.on_quotation(index, summary.as_deref()));
                quotation.map(|_| late.unwrap_or_default())?
            }
            // The message itself is answered, also by a server that is too old for this question.
            Answer::Reach(reach) => {
                let missed = reach.unwrap_or_default().missed;
                missed.iter().map(|missed| self.remark(&missed.to_string())).collect()
            }
            Answer::Created(group, room) if self.awaited.is_creating => {
                if let (Some(group), Ok(room)) = (group, &room) {
                    let members = group.members.into_iter().map(String::from);
                    self.account.add_group(room, members.map(UserId::from).collect());
                }
                self.awaited.created = Some(room.map(String::from).map_err(refusal));
                String::new()
            }
            Answer::Created(_, room) => room.map(|_| self.remark("done"))?,
            Answer::Commands(commands) => {
                self.account.bot_commands = commands.unwrap_or_default();
                String::new()
            }
            Answer::Path(path) => {
                self.awaited.path = Some(path.map_err(refusal));
                String::new()
            }
            Answer::Followed(room, Follow { notify: Some(notify), .. }, done) => {
                let state = if notify == Notify::Nothing { "muted" } else { "not muted" };
                done.map(|()| self.remark(&format!("{} is {state}", self.title(&room))))?
            }
            // Markers are sent without a command, and the next ones replace them.
            Answer::Marker | Answer::Awaited => String::new(),
            Answer::Changed(done) => done.map(|()| self.remark("done"))?,
            Answer::Followed(.., done) | Answer::Done(done) => done.map(|()| String::new())?,
        })
    }
}

/// A refusal in the words for the user.
pub(in crate::cli) fn refusal(Refusal { code, reason, .. }: Refusal) -> String {
    format!("refused: {reason} ({code})")
}
