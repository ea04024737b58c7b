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

use crate::handshake_fault::HandshakeFault;
use crate::x509::certificate::{Certificate, Purpose};
use crate::x509::fault::CertificateFault;
use crate::x509::name::shown;
use crate::x509::revocation_list::RevocationList;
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
            let mut cached = entry.lock().await;
            let list = self.refresh(&mut cached, url, issuer).await;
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

    /// The previous list stays if the download fails, or brings an older one.
    async fn refresh<'a>(
        &self,
        cached: &'a mut Cached,
        url: &str,
        issuer: &Certificate<'_>,
    ) -> Result<&'a RevocationList, &'a str> {
        let is_fresh = cached
            .as_ref()
            .is_some_and(|(list, at)| at.elapsed() < if list.is_ok() { REFRESH } else { RETRY });
        // Set before the download, so that a connection that gives up does not make the next one wait too.
        let (list, at) = cached
            .get_or_insert_with(|| (Err("its download has not ended in time".to_owned()), Instant::now()));
        if !is_fresh {
            *at = Instant::now();
            let bytes = (self.download)(url.to_owned()).await;
            let new = bytes.and_then(|bytes| Ok(RevocationList::parse(&bytes, url, issuer)?));
            if list.as_ref().ok().is_none_or(|old| new.as_ref().is_ok_and(|new| new.issued >= old.issued)) {
                *list = new;
            }
            *at = Instant::now();
        }
        list.as_ref().map_err(String::as_str)
    }
}
