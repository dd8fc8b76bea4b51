//! Chooses valid and free names for the people and the rooms of an export.

use std::collections::{BTreeMap, BTreeSet};

use crate::domain::ids::Name;
pub(super) use crate::domain::input::name::readable;

/// The names of users, or those of rooms.
#[derive(Debug, Default)]
pub(super) struct Names {
    pub(super) taken: BTreeSet<String>,
    /// For each name that was wanted twice: the last number that was tried after it.
    numbers: BTreeMap<Name, u32>,
}

impl Names {
    /// Takes `wanted`, or else that with the lowest number that makes it free.
    pub(super) fn take(&mut self, wanted: &Name) -> Name {
        let mut name = wanted.clone();
        while !self.taken.insert(name.to_string()) {
            let number = self.numbers.entry(wanted.clone()).or_insert(1);
            *number += 1;
            // Leaves room for the number.
            name = Name::resembling(&format!("{}-{number}", &wanted[..wanted.len().min(24)]));
        }
        name
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_gets_a_readable_name_of_its_own() {
        let (mut names, long) = (Names::default(), "x".repeat(40));
        let texts =
            ["Anna.Berg", "anna-berg", "anna berg", "李雷", "...", "2024-plans", &long, &long];
        let chosen = texts.map(|text| names.take(&readable(&[text])).to_string());
        let expected =
            ["anna-berg", "anna-berg-2", "anna-berg-3", "li-lei", "unnamed", "n2024-plans"];
        assert_eq!(chosen[..6], expected);
        assert_eq!(chosen[6..], [long[..32].to_string(), format!("{}-2", &long[..24])]);
    }
}
