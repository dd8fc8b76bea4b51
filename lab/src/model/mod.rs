//! One small model says what the chat must do, and random histories hold the servers to it. `docs/internals/develop.md` says how to use it.
//!
//! ```text
//!   seed ──▶ generate ──▶ Story ──▶ play ──┬──▶ Chat, the model ──▶ what each person may get ──┐
//!                           ▲              └──▶ clients ──▶ Driver ──▶ look: what each one gets ─┴─▶ judge
//!                           └──────────────────────── shrink ◀──────────────────────────────────────┘
//! ```
//!
//! The drivers are [`Simulation`](crate::sim::Simulation) and [`Team`](crate::torture::team::Team).
//! Reading order: [`chat`], [`story`], [`situation`], [`generate`], [`play`], [`judge`], [`known`]. [`stranger`], [`clocks`], [`unread`] and
//! [`retention`] have short histories of their own, about a stolen session, wrong clocks, read markers and rooms that are kept longer.

mod backlog;
pub(crate) mod chat;
mod clients;
mod clocks;
pub(crate) mod command;
pub(crate) mod driver;
mod generate;
mod judge;
mod known;
mod look;
mod mails;
mod play;
mod report;
mod requests;
mod retention;
mod runner;
mod screen;
mod session;
mod settings;
mod situation;
pub(crate) mod story;
mod stranger;
mod unread;
pub(crate) mod upgrade;
