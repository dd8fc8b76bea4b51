//! The web app manifest, which gives the installed app the name and the logo of the team.

use serde_json::{Value, json};

/// The manifest `plain` for a team with this `name` and the `logo` at this path. Each may be empty.
pub(super) fn of_team(plain: &[u8], name: &str, logo: &str) -> Vec<u8> {
    let Ok(Value::Object(mut manifest)) = serde_json::from_slice(plain) else {
        return plain.into();
    };
    if !name.is_empty() {
        manifest.insert("name".into(), name.into());
    }
    if !logo.is_empty() {
        // The logo is not `maskable`: a launcher would cut off its corners.
        // Chromium considers only icons that are announced as PNG, SVG or WebP. It then goes by the bytes, so a photo may be a JPEG.
        let icon = json!({ "src": logo, "sizes": "512x512", "type": "image/png" });
        manifest.insert("icons".into(), json!([icon]));
    }
    Value::Object(manifest).to_string().into()
}
