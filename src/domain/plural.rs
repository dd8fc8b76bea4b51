//! Numbers with their nouns, for sentences.

/// `1 member`, `2 members`.
pub fn counted(count: u64, noun: &str) -> String {
    let plural = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{plural}")
}
