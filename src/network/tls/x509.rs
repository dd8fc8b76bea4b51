//! Reads the fields of a certificate (RFC 5280). Only `rustls` decides whether a certificate is trusted, and for which names.
//!
//! Each field is decoded by itself. `x509_cert::Certificate` decodes all at once, and so refuses some certificates that browsers accept:
//! for example, one with a private extension whose object identifier contains a UUID.

use std::ops::Range;

use rustls::CertificateError;
use rustls::pki_types::DnsName;
use x509_cert::der::asn1::AnyRef;
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
use x509_cert::der::oid::{AssociatedOid as _, ObjectIdentifier};
use x509_cert::der::{Decode as _, DecodeOwned};
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::name::{DirectoryString, GeneralName};
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, SubjectAltName};
use x509_cert::name::Name;
use x509_cert::time::Validity;

/// The fields of a certificate of version 3 that the program needs.
pub(super) struct Fields<'a> {
    /// The serial number as it is encoded, with any leading zero.
    pub(super) serial: &'a [u8],
    /// When the certificate is valid, in milliseconds since 1970. The end is not before the start.
    pub(super) valid: Range<u64>,
    issuer: AnyRef<'a>,
    extensions: Vec<AnyRef<'a>>,
}

impl<'a> Fields<'a> {
    /// Reads a `certificate` in DER.
    pub(super) fn of(certificate: &'a [u8]) -> Result<Self, rustls::Error> {
        let fields =
            Self::decode(certificate).filter(|fields| fields.valid.start <= fields.valid.end);
        fields.ok_or(CertificateError::BadEncoding.into())
    }

    fn decode(certificate: &'a [u8]) -> Option<Self> {
        let signed: Vec<AnyRef> =
            Vec::<AnyRef>::from_der(certificate).ok()?.first()?.decode_as().ok()?;
        let [_version, serial, _algorithm, issuer, validity, _subject, _key, optional @ ..] =
            &signed[..]
        else {
            return None;
        };
        let validity: Validity = validity.decode_as().ok()?;
        let [start, end] = [validity.not_before, validity.not_after]
            .map(|time| time.to_unix_duration().as_secs() * 1000);
        let extensions = optional.last().and_then(|list| Vec::from_der(list.value()).ok());
        Some(Self {
            serial: serial.value(),
            valid: start..end,
            issuer: *issuer,
            extensions: extensions.unwrap_or_default(),
        })
    }

    /// The common name of the issuer, for people.
    pub(super) fn issuer_name(&self) -> Option<String> {
        let issuer: Name = self.issuer.decode_as().ok()?;
        let name = &issuer.iter().find(|attribute| attribute.oid == COMMON_NAME)?.value;
        // Some issuers use characters that the string's type forbids.
        let lossy = |_| String::from_utf8_lossy(name.value()).into();
        Some(DirectoryString::try_from(name).map_or_else(lossy, String::from))
    }

    /// The alternative names that are well-formed DNS names, with or without a wildcard.
    pub(super) fn dns_names(&self) -> Vec<String> {
        let names = self.extension::<SubjectAltName>(SubjectAltName::OID).unwrap_or_default();
        let texts = names.0.into_iter().filter_map(|name| match name {
            GeneralName::DnsName(text) => Some(text.to_string()),
            _ => None,
        });
        texts
            .filter(|name| DnsName::try_from(name.strip_prefix("*.").unwrap_or(name)).is_ok())
            .collect()
    }

    /// The identifier of the issuer's key.
    pub(super) fn issuer_key_id(&self) -> Option<Vec<u8>> {
        let authority: AuthorityKeyIdentifier = self.extension(AuthorityKeyIdentifier::OID)?;
        Some(authority.key_identifier?.as_bytes().into())
    }

    /// The value of the extension `id`. `None` if the extension is absent or malformed.
    pub(super) fn extension<T: DecodeOwned>(&self, id: ObjectIdentifier) -> Option<T> {
        let mut readable =
            self.extensions.iter().filter_map(|encoded| encoded.decode_as::<Extension>().ok());
        T::from_der(readable.find(|extension| extension.extn_id == id)?.extn_value.as_bytes()).ok()
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, CustomExtension, DnType, DnValue, KeyPair, date_time_ymd};
    use rustls::pki_types::CertificateDer;

    use super::*;
    use crate::network::tls::authority::NAME;
    use crate::network::tls::inspection::sight_of;

    const DAY_MS: u64 = 86_400_000;

    /// A self-signed certificate for `chat.test`, after a `change`.
    fn issue(change: impl FnOnce(&mut CertificateParams)) -> CertificateDer<'static> {
        let mut params = CertificateParams::new(["chat.test".into()]).unwrap();
        params.distinguished_name = rcgen::DistinguishedName::new();
        [params.not_before, params.not_after] = [2, 3].map(|day| date_time_ymd(1970, 1, day));
        change(&mut params);
        params.self_signed(&KeyPair::generate().unwrap()).unwrap().der().clone()
    }

    #[test]
    fn the_issuer_is_read_in_any_length_and_encoding() {
        let long = "Certificate authority ".repeat(7);
        for (name, expected) in [
            (DnValue::Utf8String("Zürich".into()), "Zürich"),
            (DnValue::Utf8String(long.clone()), &long),
            (DnValue::BmpString("Zürich".try_into().unwrap()), "Zürich"),
            (DnValue::PrintableString("Office".try_into().unwrap()), "Office"),
            (DnValue::Ia5String("ca@office".try_into().unwrap()), "ca@office"),
        ] {
            let certificate =
                issue(|params| params.distinguished_name.push(DnType::CommonName, name));
            assert_eq!(sight_of(&[certificate], "chat.test").unwrap().issuer, expected);
        }
    }

    #[test]
    fn another_attribute_cannot_imitate_the_common_name() {
        let imitation = format!("\x06\x03\x55\x04\x03\x0c\x12{NAME}");
        for (name, expected) in [(Some("Office"), "Office"), (None, "an unnamed issuer")] {
            let certificate = issue(|params| {
                params.distinguished_name.push(DnType::OrganizationName, &imitation);
                if let Some(name) = name {
                    params.distinguished_name.push(DnType::CommonName, name);
                }
            });
            let sight = sight_of(&[certificate], "chat.test").unwrap();
            assert_eq!((&*sight.issuer, sight.is_of_cluster), (expected, false));
        }
    }

    #[test]
    fn only_well_formed_dns_names_are_listed() {
        let names =
            ["a.test", "10.0.0.1", "\x1b[2J.test", "*.b.test", "c.*.test"].map(String::from);
        let names = CertificateParams::new(names).unwrap().subject_alt_names;
        let certificate = issue(|params| params.subject_alt_names = names);
        assert_eq!(Fields::of(&certificate).unwrap().dns_names(), ["a.test", "*.b.test"]);
    }

    #[test]
    fn dates_are_read_in_both_encodings_and_must_be_in_order() {
        let valid = |years: [i32; 2]| {
            let dates = years.map(|year| date_time_ymd(year, 1, 1));
            let certificate = issue(|params| [params.not_before, params.not_after] = dates);
            Fields::of(&certificate).ok().map(|fields| fields.valid)
        };
        // From 2050 on, a date has four digits for its year.
        assert_eq!(valid([1970, 2050]), Some(0..29_220 * DAY_MS));
        assert_eq!(valid([1971, 1971]), Some(365 * DAY_MS..365 * DAY_MS));
        assert_eq!(valid([1972, 1971]), None);
    }

    #[test]
    fn a_certificate_that_strict_decoding_refuses_is_read() {
        let changes: [fn(&mut CertificateParams); 2] = [
            |params| params.serial_number = Some(vec![1; 32].into()),
            |params| {
                let private = CustomExtension::from_oid_content(&[2, 25, u64::MAX], vec![5, 0]);
                params.custom_extensions.push(private);
            },
        ];
        for certificate in changes.map(issue) {
            assert!(x509_cert::Certificate::from_der(&certificate).is_err());
            let sight = sight_of(&[certificate], "chat.test").unwrap();
            assert_eq!((sight.valid, sight.names), (DAY_MS..2 * DAY_MS, vec!["chat.test".into()]));
        }
    }

    #[test]
    fn a_truncated_certificate_is_refused() {
        let certificate = issue(|_| {});
        assert!((0..certificate.len()).all(|length| Fields::of(&certificate[..length]).is_err()));
    }
}
