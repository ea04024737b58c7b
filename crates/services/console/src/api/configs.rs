//! Settings of topics, brokers, groups and loggers.

use klamm_operations::Result;
use klamm_operations::configs::{ConfigQuery, SetConfig, Settings, UnsetConfig};

use crate::routing::{Call, Method, Routes};

pub fn routes(api: &mut Routes) {
    api.get("/configs/{kind}/{name}", "List settings with their origins and defaults", list);
    api.change::<SetConfig>(Method::Patch, "/configs/{kind}/{name}", "Change settings");
    api.change::<UnsetConfig>(
        Method::Post,
        "/configs/{kind}/{name}/reset",
        "Reset settings to their defaults",
    );
}

async fn list(call: Call, query: ConfigQuery) -> Result<Settings> {
    query.run(call.cluster()).await
}
