//! ACLs, users and quotas.

use std::time::Duration;

use klamm_operations::Result;
use klamm_operations::access::acls::{
    self, AccessDecision, AccessQuestion, AclQuery, AclSet, CreateAcls, DeleteAcls,
};
use klamm_operations::access::quotas::{self, AlterQuotas, EntityQuotas, QuotaQuery};
use klamm_operations::access::users::{self, CreateUser, DeleteUser, SetPassword, User, UserQuery};
use klamm_operations::page::Page;

use crate::routing::{Call, Method, Routes};

/// Maximum age of the lists, so that typing a search does not load 100,000 ACLs for each letter.
const AGE_MAX: Duration = Duration::from_secs(10);

pub fn routes(api: &mut Routes) {
    api.get("/acls", "List ACLs", list_acls);
    api.change::<CreateAcls>(Method::Post, "/acls", "Create ACLs");
    api.change::<DeleteAcls>(Method::Delete, "/acls", "Delete ACLs");
    api.get("/acls/check", "Tell whether the ACLs allow an operation", check);
    api.get("/users", "List the users with SCRAM credentials", list_users);
    api.change::<CreateUser>(Method::Post, "/users", "Create a user");
    api.change::<SetPassword>(Method::Put, "/users/{name}/password", "Set the password of a user");
    api.change::<DeleteUser>(Method::Delete, "/users/{name}", "Delete a user");
    api.get("/quotas", "List quotas", list_quotas);
    api.change::<AlterQuotas>(Method::Patch, "/quotas", "Set and remove quotas");
}

async fn list_acls(call: Call, query: AclQuery) -> Result<Page<AclSet>> {
    Ok(acls::list(&call.cached("acls", AGE_MAX, acls::all(call.cluster())).await?, &query))
}

async fn check(call: Call, question: AccessQuestion) -> Result<AccessDecision> {
    acls::check(call.cluster(), &question).await
}

async fn list_users(call: Call, query: UserQuery) -> Result<Page<User>> {
    Ok(users::list(&call.cached("users", AGE_MAX, users::all(call.cluster())).await?, &query))
}

async fn list_quotas(call: Call, query: QuotaQuery) -> Result<Page<EntityQuotas>> {
    Ok(quotas::list(&call.cached("quotas", AGE_MAX, quotas::all(call.cluster())).await?, &query))
}
