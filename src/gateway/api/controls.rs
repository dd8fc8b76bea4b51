//! The field `controls` of a new or changed message.

use serde::Deserialize;
use serde_json::{Value, json};

use super::ApiError;
use super::call::must_be_among;
use crate::gateway::slack_text::{Imported, label_element, of_webhook};
use crate::protocol::content::controls::{Control, Panel};

const FIELDS: [&str; 9] =
    ["id", "group", "label", "value", "options", "url", "style", "confirm", "line"];

/// The labels of `controls` as one line of Markdown, which mentions nobody.
fn labels_of<'a>(controls: impl Iterator<Item = &'a Control>) -> String {
    let labels: Vec<_> = controls.map(|control| label_element(control, "")).collect();
    of_webhook(&json!({ "blocks": [{ "type": "context", "elements": labels }] }), &Imported::new())
        .0
}

/// The panel for the field `listed`. Adds a line with the labels to `text`, unless that is a fetched text which still has its own.
pub(super) fn panel_of(listed: &Value, text: &mut String) -> Result<Option<Box<Panel>>, ApiError> {
    let fields = listed.as_array().into_iter().flatten().filter_map(Value::as_object).flatten();
    must_be_among("field of a control", fields.map(|(name, _)| name.as_str()), &FIELDS)?;
    let controls = Option::<Vec<Control>>::deserialize(listed)
        .map_err(|error| ApiError::invalid(format!("in controls: {error}")))?;
    let Some(controls) = controls.filter(|controls| !controls.is_empty()) else { return Ok(None) };
    let mut panel = Panel { controls, source: None };
    panel.check().map_err(ApiError::invalid)?;
    let lines: Vec<&str> = text.split('\n').collect();
    let is_labelled = |control: &Control| {
        let line = control.line.and_then(|number| lines.get(number as usize));
        line.is_some_and(|line| line.contains(&labels_of(std::iter::once(control))))
    };
    if !panel.controls.iter().all(is_labelled) {
        panel.controls.iter_mut().for_each(|control| control.line = Some(lines.len() as u32));
        *text = format!("{text}\n{}", labels_of(panel.controls.iter()));
    }
    Ok(Some(panel.into()))
}
