//! The routes under `/api/v1`, one file for each subject. Their logic is in `klamm_operations`.

mod access;
mod cluster;
mod groups;
mod schemas;
mod records;
mod session;
mod transactions;

use crate::routing::Routes;

pub fn routes() -> Routes {
    let mut api = Routes::default();
    access::routes(&mut api);
    schemas::routes(&mut api);
    session::routes(&mut api);
    cluster::routes(&mut api);
    groups::routes(&mut api);
    transactions::routes(&mut api);
    records::routes(&mut api);
    api
}
