//! Stores passwords as hashes, and checks them.
//!
//! ```text
//!   password ── Argon2id, random salt, 19 MiB, tens of milliseconds ──▶ verifier   replicated, one per user name
//! ```
//!
//! Passwords are never stored in plain text, so a stolen log reveals none. People choose passwords that can be guessed,
//! so each guess is made expensive.
//!
//! All functions here are deterministic. The caller provides the random bytes, and the threads for the expensive part:
//! at most one hash for every two cores at a time ([`threads`](crate::server::threads)), outside the node's lock.
//!
//! Source: RFC 9106 (Argon2), the second recommendation scaled to 19 MiB as OWASP's cheat sheet does.

#[cfg(any(test, fuzzing))]
mod remembered;

use std::fmt;
use std::net::IpAddr;

use argon2::password_hash::phc::{Output, ParamsString, PasswordHash, Salt};
use argon2::{ARGON2ID_IDENT, Algorithm, Argon2, Block, Params, Version};
use unicode_normalization::UnicodeNormalization as _;

use crate::domain::secret::{normal_password, stored_password};
use crate::domain::{Index, SecretText, TokenId};
use crate::network::ConnId;
use crate::server::chat_state::accounts::factor::FactorProof;

/// A random salt.
pub type Random = [u8; 16];

/// The memory for hashing passwords: 19 MiB once it was used, kept for the next hash. A new allocation each time
/// would fragment the memory of the server.
#[derive(Default)]
pub struct HashMemory(Vec<Block>, #[cfg(any(test, fuzzing))] Option<&'static remembered::Hashes>);

impl HashMemory {
    /// Hashes `password`; `None` if `params` or `salt` are invalid.
    fn hash(&mut self, password: &str, salt: &[u8], params: Params) -> Option<Output> {
        #[cfg(any(test, fuzzing))]
        if let Some(hashes) = self.1 {
            return hashes.of(password, salt, params);
        }
        self.0.resize(self.0.len().max(params.block_count()), Block::new());
        let blocks = &mut self.0[..params.block_count()];
        let mut hash = [0; Params::DEFAULT_OUTPUT_LEN];
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::default(), params);
        argon2.hash_password_into_with_memory(password.as_bytes(), salt, &mut hash, blocks).ok()?;
        Output::new(&hash).ok()
    }
}

/// Returns the verifier, against which later logins with `password` are checked.
pub fn verifier_of(password: &str, salt: &Random, memory: &mut HashMemory) -> String {
    let verifier = try_verifier_of(&stored_password(password), salt, memory);
    // Fails only for passwords of gigabytes and salts of other lengths.
    verifier.expect("a frame's worth of password is hashed").to_string()
}

fn try_verifier_of(password: &str, salt: &Random, memory: &mut HashMemory) -> Option<PasswordHash> {
    let params = Params::default();
    Some(PasswordHash {
        algorithm: ARGON2ID_IDENT,
        version: Some(Version::default().into()),
        params: ParamsString::try_from(&params).ok()?,
        salt: Some(Salt::new(salt).ok()?),
        hash: Some(memory.hash(password, salt, params)?),
    })
}

/// The forms in which `password` may have been hashed, one to three. Most verifiers have the first. Those of versions before 0.3 have the
/// bytes that the device sent.
fn forms(password: &str) -> Vec<String> {
    let normal = normal_password(password);
    let decomposed: String = normal.nfd().collect();
    let mut forms = vec![normal];
    for form in [password.into(), decomposed] {
        if !forms.contains(&form) {
            forms.push(form);
        }
    }
    forms
}

/// Whether `password` is the one that `verifier` was made from.
pub(crate) fn is_right(password: &str, verifier: &str, memory: &mut HashMemory) -> bool {
    let Ok(known) = PasswordHash::new(verifier) else { return false };
    let Ok(params) = Params::try_from(&known) else { return false };
    let (Some(salt), Some(hash)) = (known.salt, known.hash) else { return false };
    // The comparison takes constant time.
    let is_it = |form: &String| memory.hash(form, &salt, params.clone()) == Some(hash);
    known.algorithm == ARGON2ID_IDENT && forms(password).iter().any(is_it)
}

/// Whether `verifier` is a hash that this program could have made. Another one could cost each login much memory.
pub(crate) fn is_verifier(verifier: &str) -> bool {
    let Ok(known) = PasswordHash::new(verifier) else { return false };
    let usual = ParamsString::try_from(&Params::default()).ok();
    let is_whole = known.salt.is_some() && known.hash.is_some();
    is_whole && known.algorithm == ARGON2ID_IDENT && Some(known.params) == usual
}

/// A password to be checked on a worker thread.
pub struct HashJob {
    /// The connection that sent the password.
    pub(super) conn: ConnId,
    /// The number of the login for which it did.
    pub(super) attempt: u64,
    /// The source address of that connection.
    pub(super) source: IpAddr,
    /// The user name.
    pub(super) name: String,
    pub(super) password: SecretText,
    /// The password that replaces it, if it is right.
    pub(super) new_password: Option<SecretText>,
    /// The hash to check against; `None` if the user name has no account, or the password is a new one.
    pub(super) verifier: Option<SecretText>,
    /// The result if the password is correct.
    pub(super) proof: Proof,
}

/// The outcome of a [`HashJob`].
#[derive(Debug)]
pub struct Hashed {
    /// The connection that sent the password.
    pub(super) conn: ConnId,
    /// As in the job.
    pub(super) attempt: u64,
    /// As in the job.
    pub(super) source: IpAddr,
    /// As in the job.
    pub(super) name: String,
    /// `None` if the password was wrong, or the name unknown.
    pub(super) proof: Option<Proof>,
}

/// A successful login.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Proof {
    /// The index up to which the log was applied when the check began.
    pub(super) checked: Index,
    /// The token or invitation that was used instead of a password.
    pub(super) token: Option<TokenId>,
    /// Whether the password creates its account.
    pub(super) registers: bool,
    /// The hash of the new password, if one was chosen.
    pub(super) verifier: Option<SecretText>,
    pub(super) factor: Option<FactorProof>,
}

impl HashJob {
    /// A wrong password and an unknown name take the same time: one hash for each of the password's [`forms`].
    pub fn run(self, salt: &Random, memory: &mut HashMemory) -> Hashed {
        let proof = if let Some(verifier) = &self.verifier {
            is_right(&self.password, verifier, memory).then(|| {
                let verifier = self
                    .new_password
                    .as_ref()
                    .map(|password| verifier_of(password, salt, memory).into());
                Proof { verifier, ..self.proof }
            })
        } else {
            let verifier = Some(verifier_of(&self.password, salt, memory).into());
            for form in &forms(&self.password)[1..] {
                std::hint::black_box(try_verifier_of(form, salt, memory));
            }
            (self.proof.token.is_some() || self.proof.registers)
                .then_some(Proof { verifier, ..self.proof })
        };
        let Self { conn, attempt, source, name, .. } = self;
        Hashed { conn, attempt, source, name, proof }
    }
}

impl fmt::Debug for HashJob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HashJob").field("conn", &self.conn).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::Token;

    fn job(password: &str, verifier: Option<&str>, proof: Proof) -> HashJob {
        let (name, source) = ("alice".to_string(), [127, 0, 0, 1].into());
        let (password, verifier) = (password.into(), verifier.map(Into::into));
        HashJob {
            conn: ConnId(1),
            attempt: 1,
            source,
            name,
            password,
            new_password: None,
            verifier,
            proof,
        }
    }

    #[test]
    fn a_password_is_right_when_it_is_the_one_of_the_verifier() {
        let memory = &mut HashMemory::default();
        let verifier = verifier_of("open sesame", &[7; 16], memory);
        assert!(verifier.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{verifier}");
        assert!(!verifier.contains("sesame"));
        assert!(is_right("open sesame", &verifier, memory));
        assert!(!is_right("open sesam", &verifier, memory) && !is_right("", &verifier, memory));
        assert!(!is_right("open sesame", "no verifier", memory));
        assert_eq!(memory.0.len(), 19 * 1024, "used again");
        assert_ne!(verifier, verifier_of("open sesame", &[8; 16], memory), "another salt");
    }

    #[test]
    fn a_password_is_the_same_however_a_device_sends_it() {
        let memory = &mut HashMemory::default();
        let (composed, decomposed) =
            ("cr\u{e8}me br\u{fb}l\u{e9}e", "cre\u{300}me bru\u{302}le\u{301}e");
        let saved = format!("\u{feff}{decomposed} ");
        let verifier = verifier_of(&saved, &[7; 16], memory);
        for typed in [composed, decomposed, &saved] {
            assert!(is_right(typed, &verifier, memory), "{typed:?}");
        }
        assert!(!is_right("creme brulee", &verifier, memory));
        // Verifiers of the bytes as they were sent stay valid.
        for (chosen, typed) in [(decomposed, composed), (composed, decomposed), (&saved, &saved)] {
            let verifier = try_verifier_of(chosen, &[7; 16], memory).unwrap().to_string();
            assert!(is_right(typed, &verifier, memory), "{chosen:?}");
        }
        assert_eq!(forms("open sesame"), ["open sesame"], "most passwords cost one hash");
    }

    #[test]
    fn a_job_proves_a_password_or_hashes_a_chosen_one() {
        let memory = &mut HashMemory::default();
        let invited = Proof { token: Some(Token::new([7; 16]).id()), ..Proof::default() };
        let chosen = job("p", None, invited).run(&[1; 16], memory).proof.unwrap();
        let verifier = chosen.verifier.unwrap();
        let known = job("p", Some(&verifier), Proof::default()).run(&[3; 16], memory).proof;
        assert_eq!(known, Some(Proof::default()));
        assert!(job("q", Some(&verifier), Proof::default()).run(&[3; 16], memory).proof.is_none());
        let unknown = job("p", None, Proof::default()).run(&[3; 16], memory).proof;
        assert!(unknown.is_none(), "a wrong password never creates an account");
    }

    #[test]
    fn only_hashes_of_the_usual_cost_are_accepted_from_others() {
        let verifier = verifier_of("open sesame", &[7; 16], &mut HashMemory::default());
        assert!(is_verifier(&verifier));
        let costly = verifier.replace("m=19456", "m=4000000");
        let cut = verifier.rsplit_once('$').unwrap().0;
        for wrong in ["", "sesame", &*costly, cut] {
            assert!(!is_verifier(wrong), "{wrong}");
        }
    }

    #[test]
    fn secrets_do_not_show() {
        let text = format!("{:?}", job("hunter2", Some("v"), Proof::default()));
        assert!(!text.contains("hunter2"), "{text}");
    }

    #[test]
    fn spaces_that_make_a_password_long_enough_are_part_of_it() {
        assert_eq!(crate::domain::secret::password_fault(" sesame "), None);
        let memory = &mut HashMemory::default();
        let verifier = verifier_of(" sesame ", &Random::default(), memory);
        assert!(is_right(" sesame ", &verifier, memory) && !is_right("sesame", &verifier, memory));
    }
}
