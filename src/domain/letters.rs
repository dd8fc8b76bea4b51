//! What counts as a letter in a name that people choose. The page has the same class: `[\p{Alphabetic}\p{M}]`.
//!
//! Unicode's tables grow, so no rule of the replicated state may use this.

use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory as _};

/// Whether `c` is a letter, or a mark that completes one, such as a vowel sign of Hindi or a tone mark of Thai.
pub(crate) fn is_letter(c: char) -> bool {
    c.is_alphabetic() || c.general_category_group() == GeneralCategoryGroup::Mark
}
