//! The translations in `web/languages/`, for the texts that a server writes for people: mails, notifications and the certificate page.
//!
//! A text's key is its English wording. `scripts/texts.py` finds the texts in the calls of [`Language::translate`] and
//! [`Language::translate_plural`], so these take their English as string literals. No rule of the replicated state may use this module:
//! the files differ between versions.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, OnceLock};

use intl_pluralrules::{PluralCategory, PluralRuleType, PluralRules};
use rust_embed::Embed;
use unic_langid::{CharacterDirection, LanguageIdentifier};

/// Names a folder from which a debug build reads a page each time that it is opened, so that a change needs no compiler.
pub(crate) const FOLDER_VARIABLE: &str = "ROUNDTABLE_PAGE_FOLDER";
const ENGLISH: &str = "en";

#[derive(Embed)]
#[folder = "web/languages"]
#[prefix = "languages/"]
pub(crate) struct LanguageFiles;

static COMPILED: LazyLock<Vec<Arc<Language>>> = LazyLock::new(|| {
    let languages = LanguageFiles::iter()
        .filter_map(|name| Language::of_file(Path::new(&*name), LanguageFiles::get(&name)?.data));
    languages.collect()
});

/// The name of each placeholder, and what replaces it.
pub(crate) type Values<'a> = &'a [(&'a str, &'a str)];

/// One file of translations.
pub(crate) struct Language {
    tag: String,
    /// With the script and the region that the tag implies.
    implied: LanguageIdentifier,
    json: Cow<'static, [u8]>,
    /// Parsed at the first use.
    texts: OnceLock<BTreeMap<String, String>>,
}

/// The folder of [`FOLDER_VARIABLE`], if that is set.
pub(crate) fn edited_folder() -> Option<PathBuf> {
    std::env::var_os(FOLDER_VARIABLE).filter(|_| cfg!(debug_assertions)).map(PathBuf::from)
}

fn edited() -> Option<Vec<Arc<Language>>> {
    let entries = edited_folder()?.join("languages").read_dir().ok()?.flatten();
    let read = |path: &Path| Language::of_file(path, std::fs::read(path).ok()?.into());
    Some(entries.filter_map(|entry| read(&entry.path())).collect())
}

fn implied_by(tag: &str) -> Option<LanguageIdentifier> {
    let mut implied: LanguageIdentifier = tag.parse().ok()?;
    // The language `und` would become English.
    (!implied.language.is_empty()).then(|| implied.maximize())?;
    Some(implied)
}

/// The language of `offered` that is `wish`, or else another regional variant in the same script, as in `text/language_tags.js`.
fn matching<'a>(wish: &str, offered: &'a [Arc<Language>]) -> Option<&'a Arc<Language>> {
    let wished = implied_by(wish)?;
    let variants = offered.iter().filter(|language| {
        (language.implied.language, language.implied.script) == (wished.language, wished.script)
    });
    variants.min_by_key(|&language| (!language.tag.eq_ignore_ascii_case(wish), &language.tag))
}

/// `text` between marks that let it keep its own direction within a sentence.
pub(crate) fn isolated(text: &str) -> String {
    format!("\u{2068}{text}\u{2069}")
}

impl Language {
    /// `None` unless the name of the file is a language tag with `.json`.
    pub(crate) fn of_file(path: &Path, json: Cow<'static, [u8]>) -> Option<Arc<Self>> {
        let tag = path.file_name()?.to_str()?.strip_suffix(".json")?;
        let texts = if tag == ENGLISH { BTreeMap::new().into() } else { OnceLock::new() };
        Some(Arc::new(Self { tag: tag.into(), implied: implied_by(tag)?, json, texts }))
    }

    pub(crate) fn english() -> Arc<Self> {
        let (implied, texts) = (LanguageIdentifier::default(), BTreeMap::new().into());
        Arc::new(Self { tag: ENGLISH.into(), implied, json: Cow::default(), texts })
    }

    /// The first of the `preferred` languages that has a file, or else English.
    pub(crate) fn best<'a>(preferred: impl IntoIterator<Item = &'a str>) -> Arc<Self> {
        let edited = edited();
        let offered = edited.as_ref().unwrap_or_else(|| &COMPILED);
        let best = preferred.into_iter().find_map(|wish| matching(wish, offered));
        best.map_or_else(Self::english, Arc::clone)
    }

    pub(crate) fn tag(&self) -> &str {
        &self.tag
    }

    pub(crate) fn is_right_to_left(&self) -> bool {
        self.implied.character_direction() == CharacterDirection::RTL
    }

    /// The translation with this `key`, with its placeholders. Weblate stores an untranslated text as an empty one.
    pub(crate) fn translation_of(&self, key: &str) -> Option<&str> {
        let texts = self.texts.get_or_init(|| {
            let json = self.json.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&self.json);
            serde_json::from_slice(json)
                .inspect_err(|error| log::warn!("languages/{}.json: {error}", self.tag))
                .unwrap_or_default()
        });
        texts.get(key).map(String::as_str).filter(|text| !text.is_empty())
    }

    /// `template` with each `{{name}}` replaced. A value is never searched for placeholders, and keeps its own direction.
    pub(crate) fn fill(&self, template: &str, values: Values) -> String {
        let (mut text, mut rest) = (String::new(), template);
        while let Some((before, after)) = rest.split_once("{{")
            && let Some((name, after)) = after.split_once("}}")
        {
            let value = values.iter().find(|(known, _)| *known == name).map_or("", |pair| pair.1);
            text += before;
            text += &if self.is_right_to_left() { isolated(value) } else { value.into() };
            rest = after;
        }
        text + rest
    }

    /// A whole sentence in this language, or in English if it has no translation.
    pub(crate) fn translate(&self, english: &str, values: Values) -> String {
        self.fill(self.translation_of(english).unwrap_or(english), values)
    }

    /// The same for a sentence that depends on its `{{count}}`, by its two English forms.
    pub(crate) fn translate_plural(
        &self,
        [one, other]: [&str; 2],
        count: usize,
        values: Values,
    ) -> String {
        let english = if count == 1 { one } else { other };
        let template = self.translation_of(&format!("{other}_{}", self.plural_form(count)));
        self.fill(template.unwrap_or(english), &[values, &[("count", &count.to_string())]].concat())
    }

    /// CLDR's name for the form that `count` needs. Only a few regions have rules of their own.
    fn plural_form(&self, count: usize) -> &'static str {
        let rules = [self.implied.region, None].into_iter().find_map(|region| {
            let locale = LanguageIdentifier::from_parts(self.implied.language, None, region, &[]);
            PluralRules::create(locale, PluralRuleType::CARDINAL).ok()
        });
        match rules.and_then(|rules| rules.select(count).ok()) {
            Some(PluralCategory::ZERO) => "zero",
            Some(PluralCategory::ONE) => "one",
            Some(PluralCategory::TWO) => "two",
            Some(PluralCategory::FEW) => "few",
            Some(PluralCategory::MANY) => "many",
            Some(PluralCategory::OTHER) | None => "other",
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn language(tag: &str, texts: Value) -> Arc<Language> {
        let json = format!("\u{feff}{texts}").into_bytes();
        Language::of_file(Path::new(&format!("{tag}.json")), json.into()).unwrap()
    }

    #[test]
    fn a_regional_variant_matches_only_in_the_same_script() {
        let offered = ["de", "en-XA", "en", "pt-BR", "zh-Hans"].map(|tag| language(tag, json!({})));
        let table = "de-AT:de DE:de pt:pt-BR pt-PT:pt-BR zh-CN:zh-Hans zh:zh-Hans zh-TW: en-GB:en en-xa:en-XA fr: und: *: :";
        for (wish, expected) in table.split(' ').filter_map(|pair| pair.split_once(':')) {
            let found = matching(wish, &offered).map_or("", |language| language.tag());
            assert_eq!(found, expected, "{wish}");
        }
        assert_eq!(Language::best(["", "tlh"]).tag(), "en");
    }

    #[test]
    fn a_missing_text_is_english_and_a_value_is_no_template() {
        let german = language("de", json!({"{{a}} to {{b}}": "{{b}} von {{a}}", "Empty": ""}));
        let values = [("a", "{{b}}"), ("b", "Bo")];
        assert_eq!(german.translate("{{a}} to {{b}}", &values), "Bo von {{b}}");
        assert_eq!(german.translate("Hi {{b}} {{", &values), "Hi Bo {{");
        assert_eq!(german.translate("Empty", &[]), "Empty");
        assert_eq!(language("de", json!(["damaged"])).translate("Hi", &[]), "Hi");
    }

    #[test]
    fn plurals_follow_the_rules_of_the_language() {
        let forms = ["zero", "one", "two", "few", "many", "other"];
        let texts: Value = forms.iter().map(|form| (format!("cats_{form}"), *form)).collect();
        for (tag, expected) in [
            ("ar", "zero one two few many other"),
            ("pt-BR", "one one other other other other"),
            ("pt-PT", "other one other other other other"),
            ("zh-Hans", "other other other other other other"),
            ("en", "cats cat cats cats cats cats"),
        ] {
            let language = language(tag, texts.clone());
            let shown = |count| language.translate_plural(["cat", "cats"], count, &[]);
            assert_eq!([0, 1, 2, 3, 11, 100].map(shown).join(" "), expected, "{tag}");
        }
    }

    #[test]
    fn a_value_keeps_its_direction_in_a_right_to_left_sentence() {
        let arabic = language("ar", json!({"Hi {{name}}": "أهلًا {{name}}"}));
        assert_eq!(arabic.translate("Hi {{name}}", &[("name", "bo")]), "أهلًا \u{2068}bo\u{2069}");
        assert!(!Language::english().is_right_to_left());
    }

    #[test]
    fn each_compiled_file_is_a_language_that_can_be_read() {
        assert_eq!(
            COMPILED.len(),
            LanguageFiles::iter().filter(|name| name.ends_with("json")).count()
        );
        for language in COMPILED.iter() {
            serde_json::from_slice::<BTreeMap<String, String>>(&language.json).unwrap();
        }
    }
}
