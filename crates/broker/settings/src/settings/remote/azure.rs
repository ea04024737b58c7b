//! The options of a container of Azure Blob Storage. Aiven's plug-in: `AzureBlobStorageConfig`.

use klamm_config::store::{AzureCredentials, AzureSettings};
use klamm_config::tls::Password;

use super::bucket::{endpoint, proxy};
use super::options::{Options, setting};
use super::url;

pub(super) const CONTAINER: &str = "storage.azure.container.name";
const ACCOUNT: &str = "storage.azure.account.name";
const KEY: &str = "storage.azure.account.key";
const SAS_TOKEN: &str = "storage.azure.sas.token";
const CONNECTION_STRING: &str = "storage.azure.connection.string";
const ENDPOINT: &str = "storage.azure.endpoint.url";
const BLOCK_SIZE: &str = "storage.azure.upload.block.size";
const SCOPE: &str = "klamm.sse.scope";

pub(super) const NAMES: [&str; 8] =
    [CONTAINER, ACCOUNT, KEY, SAS_TOKEN, CONNECTION_STRING, ENDPOINT, BLOCK_SIZE, SCOPE];

/// The settings of the container with this name.
pub(super) fn read(options: &mut Options<'_>, container: &str) -> AzureSettings {
    for other in [ACCOUNT, KEY, SAS_TOKEN, ENDPOINT] {
        options.check_at_most_one(&[CONNECTION_STRING, other]);
    }
    if options.is_set(CONNECTION_STRING) && setting(options.file, url::ENDPOINT).is_some() {
        options.contradict(CONNECTION_STRING, url::ENDPOINT);
    }
    let mut secret = |name| options.text(name).map(Password::new);
    // As in the plug-in, a key comes before a token. The token is then not read, and so is reported as without effect.
    let credentials = secret(CONNECTION_STRING)
        .map(AzureCredentials::ConnectionString)
        .or_else(|| secret(KEY).map(AzureCredentials::AccountKey))
        .or_else(|| secret(SAS_TOKEN).map(AzureCredentials::SasToken));
    AzureSettings {
        container: container.to_owned(),
        account: options.text(ACCOUNT).map(str::to_owned),
        endpoint: endpoint(options, ENDPOINT),
        block_bytes: options.number(BLOCK_SIZE, 100 << 10, i32::MAX.into()).map(|bytes| bytes as usize),
        credentials,
        encryption_scope: options.text(SCOPE).map(str::to_owned),
        proxy: proxy(options),
    }
}
