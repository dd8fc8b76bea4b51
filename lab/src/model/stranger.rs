//! The stage `stranger`: somebody has one session of ann's account, and tries to keep a way into it.
//!
//! The rule: once ann has changed her password, the stranger cannot log in, reads no new message, and gets no link. The judge ignores
//! what the servers answer to each [`Trick`], and looks only at this outcome.

mod play;

use serde::{Deserialize, Serialize};
use strum::VariantArray;

pub(super) use self::play::play;
use super::chat::Role;
use super::story::{Action, Event, Mishap, Stage, Story};
use crate::sim::plan::stream;

/// What ann, bob, the stranger and the clock do.
#[derive(
    Clone, Copy, Debug, PartialEq, Serialize, Deserialize, strum::Display, strum::EnumDiscriminants,
)]
#[strum_discriminants(name(StepKind), derive(VariantArray, strum::IntoStaticStr))]
pub(crate) enum Step {
    #[strum(
        to_string = "ann gets an account, chooses a password, and stays logged in to a browser"
    )]
    Open(Role),
    #[strum(to_string = "ann sets her own address, and confirms it")]
    SetAddress,
    #[strum(to_string = "an hour passes")]
    Hour,
    #[strum(to_string = "the stranger copies the login of ann's browser")]
    Steal,
    #[strum(to_string = "the stranger tries to {0}")]
    Try(Trick),
    #[strum(to_string = "the stranger asks for a new password, and follows every link")]
    FollowLinks,
    #[strum(to_string = "bob writes to ann")]
    Write,
    #[strum(to_string = "ann changes her password")]
    ChangePassword,
    #[strum(to_string = "ann chooses a new password with a mailed link")]
    ResetByMail,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, strum::Display, VariantArray)]
pub(crate) enum Trick {
    #[strum(to_string = "set an own address")]
    Address,
    #[strum(to_string = "remember another browser")]
    Browser,
    #[strum(to_string = "make a token for ann's other clients")]
    OwnToken,
    #[strum(to_string = "get the token that links a sign-on")]
    SignOn,
    #[strum(to_string = "make a program's token for ann")]
    ProgramToken,
    #[strum(to_string = "reset ann's password")]
    Reset,
    #[strum(to_string = "make a token for bob")]
    TokenForBob,
    #[strum(to_string = "have bob's invitation mailed")]
    InviteBob,
    #[strum(to_string = "add an admin")]
    NewAdmin,
    #[strum(to_string = "make an invitation link for many")]
    TeamLink,
}

/// The model: what has happened to ann's account.
#[derive(Debug, Default)]
struct Theft {
    role: Option<Role>,
    has_address: bool,
    /// Whether the browser has logged in more than ten minutes ago.
    is_login_old: bool,
    phase: Phase,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Phase {
    #[default]
    Before,
    Stolen,
    /// ann has changed her password since the theft.
    Recovered,
}

impl Theft {
    /// Whether `step` makes sense now, and the manual promises something about it.
    fn permits(&self, step: Step) -> bool {
        use Trick::{InviteBob, NewAdmin, TeamLink, TokenForBob};
        let Some(role) = self.role else { return matches!(step, Step::Open(_)) };
        match step {
            Step::Open(_) => false,
            Step::SetAddress | Step::Hour | Step::Write => true,
            Step::Steal => self.phase == Phase::Before,
            // For ten minutes after its login, an admin's browser manages other accounts without a password.
            Step::Try(TokenForBob | InviteBob | NewAdmin | TeamLink)
                if role == Role::Admin && !self.is_login_old =>
            {
                false
            }
            Step::Try(_) | Step::FollowLinks | Step::ChangePassword => self.phase != Phase::Before,
            Step::ResetByMail => self.phase == Phase::Stolen && self.has_address,
        }
    }

    fn apply(&mut self, step: Step) {
        match step {
            Step::Open(role) => self.role = Some(role),
            Step::SetAddress => self.has_address = true,
            Step::Hour => self.is_login_old = true,
            Step::Steal => self.phase = Phase::Stolen,
            Step::ChangePassword | Step::ResetByMail => self.phase = Phase::Recovered,
            Step::Try(_) | Step::FollowLinks | Step::Write => {}
        }
    }
}

pub(super) fn draw(seed: u64) -> Story {
    let mut rng = stream(seed, "stranger", 0);
    let role = if rng.bool() { Role::Admin } else { Role::Member };
    let mut steps = vec![Step::Open(role)];
    steps.extend([Step::SetAddress, Step::Hour].into_iter().filter(|_| rng.u8(..3) > 0));
    steps.push(Step::Steal);
    let others = [Step::FollowLinks, Step::FollowLinks, Step::Write, Step::Hour];
    let new_password = if rng.bool() { Step::ChangePassword } else { Step::ResetByMail };
    // The stranger goes on trying after the new password.
    for (count, last) in [(rng.usize(4..14), new_password), (3, Step::Write)] {
        steps.extend((0..count).map(|_| match rng.u8(..3) {
            0 => others[rng.usize(..others.len())],
            _ => Step::Try(Trick::VARIANTS[rng.usize(..Trick::VARIANTS.len())]),
        }));
        steps.push(last);
    }
    let mut actions: Vec<Action> = steps.into_iter().map(Action::Theft).collect();
    for _ in 0..rng.usize(..3) {
        let strike =
            Event::Strike(0, Mishap::VARIANTS[rng.usize(..Mishap::VARIANTS.len())], rng.u8(..));
        actions.insert(rng.usize(1..actions.len()), Action::Event(strike));
    }
    Story { stage: Stage::Stranger, seed, actions }
}
