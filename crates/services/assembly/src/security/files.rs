//! Tells whether the files of stores have changed, without reading them.

use std::os::unix::fs::MetadataExt;

use klamm_config::tls::TlsOptions;
use klamm_transport::SECRET_FILES;

/// Versions of the key store and the trust store. A version is `None` if there is no such file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Files([Option<Version>; 2]);

/// Changes when a file is written, replaced, or gets other permissions, and when a link to it leads elsewhere, as after an
/// update of a secret in Kubernetes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Version {
    inode: u64,
    bytes: u64,
    changed: (i64, i64),
}

impl Files {
    pub fn of(options: &TlsOptions) -> Files {
        let sources = [
            options.key_store.as_ref().map(|it| &it.source),
            options.trust_store.as_ref().map(|it| &it.source),
        ];
        Files(sources.map(|source| {
            let path = source?.path()?;
            let file = path.join(SECRET_FILES[1]).metadata().or_else(|_| path.metadata()).ok()?;
            Some(Version { inode: file.ino(), bytes: file.len(), changed: (file.ctime(), file.ctime_nsec()) })
        }))
    }
}
