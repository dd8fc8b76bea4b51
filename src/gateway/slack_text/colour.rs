//! The colour of a card, as an emoji.

/// The circle that is nearest to `colour`: a name, or three or six hexadecimal digits. Grey says nothing.
pub(super) fn sign_of(colour: &str) -> Option<&'static str> {
    let hue = match &*colour.trim().to_ascii_lowercase() {
        "danger" | "red" => 0,
        "orange" => 30,
        "warning" | "yellow" => 60,
        "good" | "green" => 120,
        "blue" => 240,
        digits => hue_of(digits.trim_start_matches('#'))?,
    };
    Some(match hue {
        18..38 => "🟠",
        38..70 => "🟡",
        70..175 => "🟢",
        175..255 => "🔵",
        255..330 => "🟣",
        _ => "🔴",
    })
}

/// In degrees from red.
fn hue_of(digits: &str) -> Option<i32> {
    let times = if digits.len() == 3 { 2 } else { 1 };
    let digits: Vec<u8> = digits.bytes().flat_map(|it| std::iter::repeat_n(it, times)).collect();
    let [red, green, blue] = <[u8; 3]>::try_from(hex::decode(digits).ok()?).ok()?.map(i32::from);
    let sectors = [(red, 360, green - blue), (green, 120, blue - red), (blue, 240, red - green)];
    let (most, middle, lean) = sectors.into_iter().max()?;
    let chroma = most - red.min(green).min(blue);
    (chroma >= 32).then(|| (middle + 60 * lean / chroma) % 360)
}
