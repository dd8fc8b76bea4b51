//! Files with secrets, in the forms in which people have them.
//!
//! ```text
//!   KEY          [default]                      export AWS_ACCESS_KEY_ID="KEY"        or the CSV file of AWS's console
//!   SECRET       aws_access_key_id = KEY        export AWS_SECRET_ACCESS_KEY=…
//!                aws_secret_access_key = …
//! ```
//!
//! Promise: a known label, a comment or another value never becomes a part of a secret, and no error quotes the file.

use super::trim;

/// What a label says that its value is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Field {
    User,
    AccessKey,
    Password,
    SecretKey,
    Token,
}

/// The labels of each field, in small letters and without separators.
const LABELS: [(Field, &str); 5] = [
    (Field::User, "user username"),
    (Field::AccessKey, "accesskeyid accesskey"),
    (Field::Password, "clientsecret secret password passwd pass pwd pw"),
    (Field::SecretKey, "secretaccesskey secretkey"),
    (Field::Token, "sessiontoken securitytoken"),
];
const SECRETS: &[Field] = &[Field::Password, Field::SecretKey];

/// The keys for an object store.
#[derive(PartialEq, Eq)]
pub(crate) struct StoreKeys {
    pub(crate) access: String,
    pub(crate) secret: String,
    pub(crate) token: Option<String>,
}

impl StoreKeys {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        check_form(text)?;
        let fields = labelled(text)?;
        let (access, secret, token) = if fields.is_empty() {
            let lines = plain_lines(text);
            match lines.iter().flat_map(|line| line.split_whitespace()).collect::<Vec<_>>()[..] {
                [access, secret] => (access.into(), secret.into(), None),
                [access, secret, token] if lines.len() == 3 => {
                    (access.into(), secret.into(), Some(token.into()))
                }
                _ => return Err(STORE_FORM.into()),
            }
        } else {
            // AWS lists a user and a password beside the keys. MinIO gives these names to the keys themselves.
            let either = |key, other| match only(&fields, &[key])? {
                None => only(&fields, &[other]),
                found => Ok(found),
            };
            let access = either(Field::AccessKey, Field::User)?
                .ok_or("it has no access key, such as aws_access_key_id")?;
            let secret = either(Field::SecretKey, Field::Password)?
                .ok_or("it has no secret key, such as aws_secret_access_key")?;
            (access, secret, only(&fields, &[Field::Token])?)
        };
        // The access key and the token go into each URL, so neither may be the secret key of a file that has a further first line.
        let is_shifted = token.is_some()
            && ["AKIA", "ASIA"].iter().any(|start| secret.starts_with(start))
            && secret.len() == 20;
        let is_empty = access.is_empty() || secret.is_empty();
        let has_space = [&access, &secret]
            .into_iter()
            .chain(&token)
            .any(|word| word.contains(char::is_whitespace));
        if access.starts_with(['#', '[', '{'])
            || access.contains(['=', ','])
            || access.ends_with(':')
            || is_shifted
            || has_space
            || is_empty
        {
            return Err(STORE_FORM.into());
        }
        Ok(Self { access, secret, token })
    }

    /// The plain form: a line for each key.
    pub(crate) fn to_lines(&self) -> String {
        [&self.access, &self.secret]
            .into_iter()
            .chain(&self.token)
            .cloned()
            .collect::<Vec<_>>()
            .join("\n")
    }
}

const STORE_FORM: &str = "it must have two lines, the access key and the secret key, and may have a third with a session token; \
    or give AWS's credentials file";

/// The one secret in `text`, such as a password. It is empty if `text` is.
///
/// A single line that is no labelled secret is the whole secret, because a generated one can look like `XK_QZ=9fj2`.
pub(crate) fn secret(text: &str) -> Result<String, String> {
    check_form(text)?;
    let labelled = labelled(text).and_then(|fields| only(&fields, SECRETS));
    match (labelled, &plain_lines(text)[..]) {
        (Ok(Some(secret)), _) => Ok(secret),
        (_, [line]) => Ok((*line).into()),
        (Err(problem), _) => Err(problem),
        (Ok(None), []) => Ok(String::new()),
        (Ok(None), lines) => {
            Err(format!("it has {} lines; it must have the secret alone", lines.len()))
        }
    }
}

/// The user and the password in `text`.
pub(crate) fn login(text: &str) -> Result<(String, String), String> {
    check_form(text)?;
    let fields = labelled(text)?;
    let user = only(&fields, &[Field::User, Field::AccessKey])?;
    match (user, only(&fields, SECRETS)?, &plain_lines(text)[..]) {
        (Some(user), Some(password), _) => Ok((user, password)),
        (None, None, [user, password]) => Ok(((*user).into(), (*password).into())),
        _ => Err("it must have two lines, the user and the password".into()),
    }
}

/// Refuses the forms that would otherwise be taken for a plain secret.
fn check_form(text: &str) -> Result<(), String> {
    let is_json = trim(text).strip_prefix('{').is_some_and(|rest| trim(rest).starts_with('"'))
        && trim(text).ends_with('}');
    let has_label = |line: &str| line.split_once(": ").and_then(|pair| field_of(pair.0)).is_some();
    let form = match text.lines().map(trim).any(has_label) {
        _ if is_json => "is JSON",
        true => "has the form `label: value`",
        false => return Ok(()),
    };
    Err(format!("it {form}; write only the values, each on its own line, or NAME=\"value\""))
}

/// The lines of `text` that are neither blank nor comments. A secret may begin with `#`, so a comment needs a space, and a line after it.
fn plain_lines(text: &str) -> Vec<&str> {
    let mut lines: Vec<&str> = text.lines().map(trim).filter(|line| !line.is_empty()).collect();
    if lines.len() > 1 {
        lines.retain(|line| !line.starts_with("# "));
    }
    lines
}

/// The value of the `wanted` fields, unless `fields` have several different ones.
fn only(fields: &[(Field, String)], wanted: &[Field]) -> Result<Option<String>, String> {
    let mut values =
        fields.iter().filter(|(kind, _)| wanted.contains(kind)).map(|(_, value)| value);
    let first = values.next();
    if values.any(|other| Some(other) != first) {
        return Err("it has several keys or passwords; leave only those that are meant".into());
    }
    Ok(first.cloned())
}

/// The field that `label` names, also after a prefix as in `SMTP_PASSWORD`.
fn field_of(label: &str) -> Option<Field> {
    let label = label.trim().trim_matches('"').to_ascii_lowercase();
    let is_label = label.chars().all(|c| c.is_ascii_alphanumeric() || "_-. $:".contains(c));
    let words: Vec<&str> = label.split(['_', '-', '.', ' ', ':']).collect();
    // The longest label counts: `secret_access_key` also ends like `access_key`.
    let endings = (words.len().saturating_sub(3)..words.len()).map(|first| words[first..].concat());
    endings.filter(|_| is_label).find_map(|ending| {
        LABELS
            .iter()
            .find(|(_, labels)| labels.split(' ').any(|known| known == ending))
            .map(|(field, _)| *field)
    })
}

/// The values in `text` that have a known label. Empty for the plain form.
fn labelled(text: &str) -> Result<Vec<(Field, String)>, String> {
    let mut fields = Vec::new();
    let lines: Vec<&str> = text.lines().map(trim).filter(|line| !line.is_empty()).collect();
    let columns: Vec<_> =
        lines.first().iter().flat_map(|head| head.split(',')).map(field_of).collect();
    if columns.len() > 1
        && columns.iter().flatten().any(|field| SECRETS.contains(field))
        && lines.len() > 1
    {
        let cells = lines[1..].iter().flat_map(|row| columns.iter().zip(row.split(',')));
        return Ok(cells.filter_map(|(field, cell)| Some(((*field)?, unquoted(cell)))).collect());
    }
    for line in profile(&lines)?.iter().filter(|line| !line.starts_with(['#', ';'])) {
        let pair = line.split_once('=').filter(|(label, _)| !label.contains(": "));
        let pair = pair.map(|(label, value)| (field_of(label), unquoted(value)));
        if let Some((Some(field), value)) =
            pair.filter(|(_, value)| !value.trim_matches('=').is_empty())
        {
            if value.starts_with(['"', '\'']) && line.matches(&value[..1]).count() == 1 {
                return Err("it has a quotation mark that is not closed".into());
            }
            fields.push((field, value));
        }
    }
    Ok(fields)
}

/// The `lines` of the profile `[default]`, or all of them if there is at most one profile.
fn profile<'a>(lines: &'a [&'a str]) -> Result<&'a [&'a str], String> {
    let is_head = |line: &&str| line.starts_with('[') && line.ends_with(']');
    if lines.iter().filter(|line| is_head(line)).count() < 2 {
        return Ok(lines);
    }
    let default = lines.iter().position(|line| *line == "[default]");
    let rest = &lines[default.ok_or("it has several profiles, and none is [default]")? + 1..];
    Ok(rest.split(is_head).next().unwrap_or_default())
}

/// `value` without its quotes and a comment after it. A backslash stays, because existing files may rely on that.
fn unquoted(value: &str) -> String {
    let value = value.trim();
    let quoted = ['"', '\''].into_iter().find_map(|quote| {
        let rest = value.strip_prefix(quote)?;
        let whole = up_to_quote(rest, quote);
        whole.or_else(|| Some(rest.rsplit_once(quote)?.0.into()))
    });
    quoted.unwrap_or_else(|| {
        value.split_once(" #").map_or(value, |(before, _)| before.trim_end()).into()
    })
}

/// `text` up to the first `quote` that only a comment follows.
fn up_to_quote(text: &str, quote: char) -> Option<String> {
    let (mut chars, mut value) = (text.chars(), String::new());
    loop {
        let next = chars.next()?;
        let rest = chars.as_str().strip_prefix([';', ',']).unwrap_or(chars.as_str());
        let is_comment =
            || rest.starts_with([' ', '\t']) && rest.trim_start().starts_with(['#', ';']);
        if next == quote && (rest.is_empty() || is_comment()) {
            return Some(value);
        }
        value.push(next);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_keys_of_a_store_are_found_in_each_usual_file() {
        for text in [
            "KEY\nse/cret=\n",
            "# the chat's store\nKEY\nse/cret=",
            "[default]\naws_access_key_id=KEY\naws_secret_access_key=se/cret=",
            "[other]\naws_access_key_id = A\naws_secret_access_key = B\n[default]\nregion = eu\naws_secret_access_key = se/cret=\naws_access_key_id = KEY",
            "export AWS_ACCESS_KEY_ID=\"KEY\"\n# AWS_SECRET_ACCESS_KEY=old\nexport AWS_SECRET_ACCESS_KEY='se/cret='",
            "$Env:AWS_ACCESS_KEY_ID=\"KEY\"\n$Env:AWS_SECRET_ACCESS_KEY=\"se/cret=\"",
            "User name,Password,Access key ID,Secret access key\nchat,console,KEY,se/cret=",
            "MINIO_ROOT_USER=KEY\nMINIO_ROOT_PASSWORD=se/cret=",
            "Access key ID,Secret access key\nKEY,se/cret=",
        ] {
            assert_eq!(
                StoreKeys::parse(text).map(|keys| keys.to_lines()).as_deref(),
                Ok("KEY\nse/cret="),
                "{text}"
            );
        }
        assert!(StoreKeys::parse("Access key ID,Secret access key\n,se/cret=").is_err());
        let of_sts = "aws_access_key_id=K\naws_secret_access_key=S\naws_session_token=T";
        assert_eq!(StoreKeys::parse(of_sts).unwrap().to_lines(), "K\nS\nT");
    }

    #[test]
    fn json_and_labels_with_a_colon_are_refused_by_name() {
        for (text, form) in [
            (r#"{"AccessKey": {"AccessKeyId": "KEY", "SecretAccessKey": "hidden"}}"#, "JSON"),
            ("{\n  \"accessKey\": \"KEY\",\n  \"secretKey\": \"hidden\"\n}\n", "JSON"),
            (r#"{"web":{"client_secret":"hidden"}}"#, "JSON"),
            ("Access Key: KEY\nSecret Key: hidden", "label: value"),
            ("password: hidden=1", "label: value"),
        ] {
            for refusal in [StoreKeys::parse(text).err(), secret(text).err(), login(text).err()] {
                let refusal = refusal.expect(text);
                assert!(refusal.contains(form) && !refusal.contains("hidden"), "{refusal}");
            }
        }
        assert_eq!(secret("PASSWORD=\"pw: 1\"").as_deref(), Ok("pw: 1"));
    }

    #[test]
    fn a_file_of_another_form_is_refused_without_a_quotation() {
        for text in [
            "[default]\nKEY\nhidden",
            "#comment\nKEY\nhidden",
            "ID=KEY\nOTHER=hidden",
            "backup-user\nAKIAIOSFODNN7EXAMPLE\nhidden",
            "aws_secret_access_key=hidden",
            "[a]\naws_access_key_id=A\naws_secret_access_key=hidden\n[b]\naws_access_key_id=B",
        ] {
            assert!(!StoreKeys::parse(text).err().expect(text).contains("hidden"), "{text}");
        }
    }

    #[test]
    fn a_comment_after_quotes_is_dropped_and_backslashes_stay() {
        for (line, password) in [
            (r#"SMTP_PASSWORD="abc" # from "vault""#, "abc"),
            ("PASSWORD='a # b' # Ann's", "a # b"),
            (r#"PASSWORD="a\$b\\c""#, r"a\$b\\c"),
            (r"PASSWORD='a\$b'", r"a\$b"),
            (r#"PASSWORD="a"b""#, r#"a"b"#),
        ] {
            assert_eq!(secret(line).as_deref(), Ok(password), "{line}");
        }
    }

    #[test]
    fn a_password_is_one_line_or_has_a_label() {
        for text in ["p: w=1\n", "# for mail\np: w=1", "SMTP_USER=chat\nSMTP_PASSWORD=p: w=1"] {
            assert_eq!(secret(text).as_deref(), Ok("p: w=1"), "{text}");
        }
        for whole in
            ["# 1 fan", "mypassword=1", "[secret]", "password=", "XK_QZ=9fj2", "PW=\"9f", "{}"]
        {
            assert_eq!(secret(whole).as_deref(), Ok(whole));
        }
        for unclear in
            ["SMTP_PASSWORD=", "PASSWORD=\"\"", "export SMTP_KEY=hidden", "SMTP_PASSWORD=\"hidden"]
        {
            assert_eq!(secret(unclear).as_deref(), Ok(unclear));
            let with_user = format!("SMTP_USER=chat\n{unclear}");
            assert!(!secret(&with_user).unwrap_err().contains("hidden"), "{unclear}");
        }
        assert!(secret("chat\nhidden").unwrap_err().contains("2 lines"));
        assert_eq!(login("user=a\npassword=b"), login("a\nb"));
        assert!(login("# for the proxy\nhidden").is_err());
    }
}
