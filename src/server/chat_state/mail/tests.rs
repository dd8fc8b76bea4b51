//! Addresses, their links, and what a new password does to them.

use super::*;
use crate::domain::Secret;

fn email(text: &str) -> Email {
    Email::parse(text).unwrap()
}

fn at(ms: u64) -> Now {
    Now { ms, rules: V0_6, ..Now::default() }
}

/// Begins the most urgent mail, and returns the hash of its link.
fn begin(account: &mut Account, salt: &str) -> TokenId {
    let owed = account.mailbox().owed.values().next().unwrap().clone();
    let letter = Letter { salt: Some(Secret::named(salt)), ..owed };
    let token = letter.token(None).unwrap().id();
    assert_ne!(letter.token(Some(&Key::new([1; 32]))).unwrap().id(), token);
    account.begin_letter(letter, Some(token));
    token
}

#[test]
fn an_invitation_ends_with_its_address_or_after_a_week() {
    let mut account = Account::new(1, Role::Member);
    let [first, second] = ["typo@a", "right@a"].map(|it| {
        account.change_mail(Change::Invite { email: email(it) }, at(0)).unwrap();
        begin(&mut account, it)
    });
    assert_eq!([first, second].map(|it| account.token(&it, 0)), [None, Some(true)]);
    assert_eq!(account.token(&second, 7 * DAY_MS), None);
    account.note_new_login(Some(second), at(0));
    assert!(account.mailbox().collects());
}

#[test]
fn a_confirmation_is_no_login_and_expires() {
    let mut account = Account::new(1, Role::Member);
    account.verifier = Some("hash".into());
    account.change_mail(Change::Set { email: email("a@b") }, at(0)).unwrap();
    let token = begin(&mut account, "salt");
    assert_eq!(account.token(&token, 0), None);
    assert_eq!(account.change_mail(Change::Confirm(token), at(7 * DAY_MS)), Err(NO_LINK));
    assert!(!account.may_reset(&email("a@b"), 0));
    account.change_mail(Change::Confirm(token), at(0)).unwrap();
    assert!(account.may_reset(&email("A@b"), 0));
    account.doubt_address();
    assert!(!account.may_reset(&email("a@b"), 0));
}

#[test]
fn removing_the_address_does_not_lift_the_limit() {
    let mut account = Account::new(1, Role::Member);
    let mut ask = |ms| {
        account.change_mail(Change::Remove, at(ms)).unwrap();
        account.change_mail(Change::Set { email: email("a@b") }, at(ms))
    };
    assert!((0..ASKED_MAX).all(|_| ask(0).is_ok()));
    assert_eq!([ask(DAY_MS - 1), ask(DAY_MS)], [Err(TOO_MANY), Ok(())]);
}

#[test]
fn times_of_a_clock_that_was_ahead_hold_no_mail_back() {
    let ahead = at(400 * DAY_MS);
    let mut account = with_address(ahead);
    while account.change_mail(Change::Test, ahead).is_ok() {}
    account.mailbox().reset_ms = Some(ahead.ms);
    account.mailbox().owe(Purpose::Unread, ahead.ms);
    assert!(account.mailbox().has_time_after(DAY_MS));
    account.mailbox().end_future_times(0, DAY_MS);
    assert!(!account.mailbox().has_time_after(0));
    assert!(account.may_reset(&email("old@a"), HOUR_MS));
    assert_eq!(account.change_mail(Change::Test, at(DAY_MS)), Ok(()));
}

/// An account with a password, whose address was set and confirmed at `now`.
fn with_address(now: Now) -> Account {
    let mut account = Account::new(1, Role::Member);
    account.verifier = Some("hash".into());
    account.change_mail(Change::Set { email: email("old@a") }, now).unwrap();
    let token = begin(&mut account, "salt");
    account.change_mail(Change::Confirm(token), now).unwrap();
    account
}

#[test]
fn a_new_password_unconfirms_only_an_address_that_was_set_without_proof() {
    for (rules, stays) in [(V0_5, false), (V0_6, true)] {
        let mut account = with_address(Now { rules, ..at(0) });
        account.note_new_login(None, at(1));
        assert_eq!(account.may_reset(&email("old@a"), 1), stays);
        assert_eq!(account.mailbox().collects(), stays);
    }
}

#[test]
fn the_former_address_is_informed_even_if_the_new_one_is_removed_at_once() {
    let mut account = with_address(at(0));
    account.change_mail(Change::Set { email: email("new@a") }, at(1)).unwrap();
    account.change_mail(Change::Remove, at(2)).unwrap();
    let mailbox = account.mailbox();
    let owed: Vec<_> = mailbox
        .next_letters()
        .map(|letter| (letter.purpose, mailbox.recipient_of(letter)))
        .collect();
    assert_eq!(owed, [(Purpose::Notice, Some(&email("old@a")))]);
}

#[test]
fn a_replaced_address_names_its_account_until_the_new_one_is_confirmed_or_removed() {
    for (rules, confirms) in [(V0_6, true), (V0_7, true), (V0_7, false)] {
        let (now, old) = (Now { rules, ..at(0) }, email("old@a"));
        let mut account = with_address(now);
        for new in ["typo@a", "new@a"] {
            account.change_mail(Change::Set { email: email(new) }, now).unwrap();
            assert_eq!(account.is_leaving_address(&old), rules == V0_7);
            assert!(!account.may_reset(&old, 0));
        }
        let end =
            if confirms { Change::Confirm(begin(&mut account, "new")) } else { Change::Remove };
        account.change_mail(end, now).unwrap();
        assert!(!account.is_leaving_address(&old));
    }
}
