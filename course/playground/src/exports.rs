//! What the page calls. A command and then its answer pass through one buffer, as UTF-8.

#![expect(unsafe_code, reason = "`no_mangle` counts as unsafe, because two symbols could clash")]

use std::cell::RefCell;

use serde_json::json;

use crate::Playground;

thread_local! {
    static STATE: RefCell<(Playground, Vec<u8>)> = RefCell::default();
}

/// Gives the buffer this length, and returns its address.
#[unsafe(no_mangle)]
extern "C" fn playground_buffer(length: usize) -> *mut u8 {
    STATE.with_borrow_mut(|(_, buffer)| {
        buffer.resize(length, 0);
        buffer.as_mut_ptr()
    })
}

/// Replaces the command in the buffer by its answer, and returns the length of that.
#[unsafe(no_mangle)]
extern "C" fn playground_run() -> usize {
    STATE.with_borrow_mut(|(playground, buffer)| {
        let answer = playground.run(&String::from_utf8_lossy(buffer));
        *buffer = answer.unwrap_or_else(|error| json!({ "error": error })).to_string().into();
        buffer.len()
    })
}
