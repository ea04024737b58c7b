//! Looks the other side's certificates up in the revocation lists that they name. It happens after the handshake, which cannot
//! wait for a download, and only for a trusted chain, so that the URLs are those of a trusted authority.
//!
//! As in Java, a certificate is refused if its state cannot be determined.

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use klamm_base::lock::Mutex;
use rustls::pki_types::{CertificateDer, UnixTime};
use tokio::sync::OwnedMutexGuard;

use crate::handshake_fault::HandshakeFault;
use crate::x509::certificate::{Certificate, Purpose};
use crate::x509::fault::CertificateFault;
use crate::x509::name::shown;
use crate::x509::revocation_list::{RevocationList, SKEW};
use crate::x509::trust::Trust;

/// Time after which a list is downloaded again, as in Java, and the same while there is none.
const REFRESH: Duration = Duration::from_secs(30);
const RETRY: Duration = Duration::from_secs(2);
/// Maximum number of lists in memory.
const LISTS_MAX: usize = 256;

/// Downloads the document at a URL. The error is the cause.
pub type Download = fn(String) -> Pin<Box<dyn Future<Output = Result<Vec<u8>, String>> + Send + Sync>>;

/// The result of the last download, and its time.
type Cached = Option<(Result<RevocationList, String>, Instant)>;
/// A URL, and the key of the issuer.
type Source = (String, Vec<u8>);

pub struct Revocation {
    trust: Arc<Trust>,
    download: Download,
    /// Connections that need the same list wait for one download.
    lists: Mutex<HashMap<Source, Arc<tokio::sync::Mutex<Cached>>>>,
}

impl Revocation {
    pub fn new(trust: Arc<Trust>, download: Download) -> Revocation {
        Revocation { trust, download, lists: Mutex::default() }
    }

    /// Checks the certificates that the other side has sent, if any.
    pub async fn check(&self, sent: &[CertificateDer<'_>], purpose: Purpose) -> Result<(), HandshakeFault> {
        let Some((presented, others)) = sent.split_first() else { return Ok(()) };
        let now = UnixTime::now();
        let (_, path) =
            self.trust.check(presented, others, purpose, now).map_err(HandshakeFault::Certificate)?;
        let path: Vec<_> = path.iter().filter_map(|bytes| Certificate::parse(bytes)).collect();
        for pair in path.windows(2) {
            let why = match self.is_revoked(&pair[0], &pair[1], now.as_secs().cast_signed()).await {
                Ok(false) => continue,
                Ok(true) => "is revoked".to_owned(),
                Err(why) => format!("may be revoked: {why} (-Dcom.sun.net.ssl.checkRevocation)"),
            };
            return Err(HandshakeFault::Certificate(CertificateFault::Invalid {
                subject: pair[0].subject.shown(),
                why,
            }));
        }
        Ok(())
    }

    async fn is_revoked(
        &self,
        certificate: &Certificate<'_>,
        issuer: &Certificate<'_>,
        now: i64,
    ) -> Result<bool, String> {
        let mut failure = "it names no revocation list with http".to_owned();
        for url in certificate.extensions.list_urls.iter().filter(|url| url.starts_with("http:")) {
            let entry = self.entry(((*url).to_owned(), issuer.public_key.to_vec()));
            let cached = self.refresh(entry.lock_owned().await, url, issuer, now).await?;
            let list = cached
                .as_ref()
                .map_or(Err("it was not downloaded"), |(list, _)| list.as_ref().map_err(String::as_str));
            match list.and_then(|list| list.revokes(certificate, now)) {
                Ok(is_revoked) => return Ok(is_revoked),
                Err(why) => failure = format!("cannot use {}: {why}", shown(url)),
            }
        }
        Err(failure)
    }

    fn entry(&self, source: Source) -> Arc<tokio::sync::Mutex<Cached>> {
        let mut lists = self.lists.lock();
        if lists.len() >= LISTS_MAX {
            lists.clear();
        }
        lists.entry(source).or_default().clone()
    }

    /// Downloads the list if that is due. This is a task of its own, because a client can make its handshake time out.
    async fn refresh(
        &self,
        mut cached: OwnedMutexGuard<Cached>,
        url: &str,
        issuer: &Certificate<'_>,
        now: i64,
    ) -> Result<OwnedMutexGuard<Cached>, String> {
        if cached.as_ref().is_some_and(|(list, at)| at.elapsed() < if list.is_ok() { REFRESH } else { RETRY })
        {
            return Ok(cached);
        }
        let download = (self.download)(url.to_owned());
        let url = url.to_owned();
        let issuer = issuer.bytes.to_vec();
        let task = tokio::spawn(async move {
            let new = download.await.and_then(|bytes| {
                let issuer = Certificate::parse(&issuer).ok_or("its issuer is malformed")?;
                Ok(RevocationList::parse(&bytes, &url, &issuer)?)
            });
            let old = cached.take().and_then(|(old, _)| old.ok());
            *cached = Some((newer(old, new, now), Instant::now()));
            cached
        });
        task.await.map_err(|_| "the download of its revocation list was cancelled".to_owned())
    }
}

/// The previous list stays if the download fails, or brings an older one. A list from the future would keep all later ones out.
fn newer(
    old: Option<RevocationList>,
    new: Result<RevocationList, String>,
    now: i64,
) -> Result<RevocationList, String> {
    match (old, new) {
        (None, Ok(new)) if new.issued > now + SKEW => Err("it is not valid yet".to_owned()),
        (Some(old), Ok(new)) if (old.issued..=now + SKEW).contains(&new.issued) => Ok(new),
        (Some(old), _) => Ok(old),
        (None, new) => new,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_newer_list_of_the_past_replaces_a_list() {
        let list = |issued| {
            let mut list = RevocationList::default();
            list.issued = issued;
            list
        };
        let kept = |old: Option<i64>, new: Option<i64>| {
            newer(old.map(list), new.map(list).ok_or_else(String::new), 100).ok().map(|list| list.issued)
        };
        assert_eq!(
            [Some(60), Some(40), None, Some(9_000)].map(|new| kept(Some(50), new)),
            [60, 50, 50, 50].map(Some)
        );
        assert_eq!([Some(60), None, Some(9_000)].map(|new| kept(None, new)), [Some(60), None, None]);
    }
}
