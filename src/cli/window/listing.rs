//! A list that the servers send in pages, and that is asked for again when it changes.

/// The most items of a list. Its further pages are not asked for.
const ITEMS_MAX: usize = 10_000;

/// The state of the requests for a list. At most one is under way.
#[derive(Debug, Default)]
pub(super) struct Listing<T> {
    /// Whether the list may have changed since its first page was asked for.
    pub(super) is_stale: bool,
    /// Whether the user waits to see it.
    pub(super) is_wanted: bool,
    /// The items so far, while a page is awaited.
    items: Option<Vec<T>>,
}

/// What follows a page.
pub(super) enum Progress<T> {
    /// The request for the items after this one.
    After(String),
    Complete(Vec<T>),
}

impl<T> Listing<T> {
    /// Whether to ask for the first page now.
    pub(super) fn begins(&mut self) -> bool {
        let begins = self.items.is_none() && std::mem::take(&mut self.is_stale);
        if begins {
            self.items = Some(Vec::new());
        }
        begins
    }

    /// Adds a page, and the beginning of the `next` one.
    pub(super) fn add(&mut self, page: Vec<T>, next: Option<String>) -> Progress<T> {
        let items = self.items.get_or_insert_default();
        items.extend(page);
        match next.filter(|_| items.len() < ITEMS_MAX) {
            Some(after) => Progress::After(after),
            None => Progress::Complete(self.items.take().unwrap_or_default()),
        }
    }

    /// Call when a page was refused.
    pub(super) fn refused(&mut self) {
        self.items = None;
    }

    /// Whether to show the list that has just arrived: the user wants it, and no newer one is due.
    pub(super) fn shows(&mut self) -> bool {
        !self.is_stale && std::mem::take(&mut self.is_wanted)
    }
}
