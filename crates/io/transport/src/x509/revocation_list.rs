//! Certificate revocation lists (RFC 5280, 5). Only complete lists that the certificate's issuer has signed are used.

use std::collections::HashSet;

use super::certificate::{Certificate, urls_of};
use super::der::{self, Der};
use super::name::Name;
use super::{signature, time};

const ISSUING_POINT: &str = "2.5.29.28";
/// Difference of clocks that Java tolerates, in seconds.
pub const SKEW: i64 = 900;

#[derive(Default)]
pub struct RevocationList {
    /// Seconds since 1970.
    pub issued: i64,
    next_update: i64,
    serial_numbers: HashSet<Vec<u8>>,
    /// Whether the list is only for authorities, or only for others.
    only_authorities: Option<bool>,
}

impl RevocationList {
    /// Reads the list at `url`, as DER or PEM.
    ///
    /// # Errors
    /// Why it cannot be used.
    pub fn parse(bytes: &[u8], url: &str, issuer: &Certificate<'_>) -> Result<RevocationList, &'static str> {
        const MALFORMED: &str = "it is not a revocation list";
        let text = str::from_utf8(bytes).ok().and_then(|text| text.split("-----").nth(2));
        let decoded =
            text.and_then(|text| klamm_base::base64::decode(&text.split_whitespace().collect::<String>()));
        let mut parts = Der(decoded.as_deref().unwrap_or(bytes)).sequence().ok_or(MALFORMED)?;
        let (Some(signed), Some(algorithm), Some(signature)) =
            (parts.element(), parts.body(der::SEQUENCE), parts.bits())
        else {
            return Err(MALFORMED);
        };
        let algorithms = signature::algorithms_of(algorithm);
        if !issuer.may_sign_lists()
            || !signature::is_valid(issuer.public_key, &algorithms, signed.whole, signature)
        {
            return Err("the certificate's CA has not signed it with a supported algorithm");
        }
        RevocationList::read(Der(signed.body), url, issuer)
            .ok_or("it is malformed, incomplete, without a next update, or for other certificates")
    }

    fn read(mut fields: Der<'_>, url: &str, issuer: &Certificate<'_>) -> Option<RevocationList> {
        let _version_and_algorithm = (fields.body(der::INTEGER), fields.sequence()?);
        fields.body(der::SEQUENCE).filter(|name| Name(name).matches(issuer.subject))?;
        let issued = time::read(&mut fields)?;
        let next_update = time::read(&mut fields)?;
        let mut list = RevocationList { issued, next_update, ..RevocationList::default() };
        let mut entries = fields.sequence().unwrap_or(Der(&[]));
        while !entries.is_empty() {
            list.serial_numbers.insert(entries.sequence()?.body(der::INTEGER)?.to_vec());
        }
        let mut extensions =
            fields.nested(der::explicit(0)).map_or(Some(Der(&[])), |mut it| it.sequence())?;
        while !extensions.is_empty() {
            let (oid, is_critical, mut value) = extensions.extension()?;
            match oid.as_str() {
                ISSUING_POINT => list.read_scope(value.sequence()?, url)?,
                _ if is_critical => return None,
                _ => {}
            }
        }
        Some(list)
    }

    fn read_scope(&mut self, mut scope: Der<'_>, url: &str) -> Option<()> {
        let is_from_url = scope.nested(der::explicit(0)).is_none_or(|name| urls_of(name).contains(&url));
        for (number, authorities) in [(1, false), (2, true)] {
            if der::is_true(scope.body(der::implicit(number))) {
                self.only_authorities = Some(authorities);
            }
        }
        // Further fields restrict the reasons, or name other issuers.
        (is_from_url && scope.is_empty()).then_some(())
    }

    /// # Errors
    /// Why the list does not tell.
    pub fn revokes(&self, certificate: &Certificate<'_>, now: i64) -> Result<bool, &'static str> {
        if self.serial_numbers.contains(certificate.serial_number) {
            Ok(true)
        } else if !(self.issued - SKEW..=self.next_update + SKEW).contains(&now) {
            Err("it has expired, or is not valid yet")
        } else if self.only_authorities.is_some_and(|only| only != certificate.extensions.is_authority) {
            Err("it is for other certificates")
        } else {
            Ok(false)
        }
    }
}
