"""Nodes without rights: both sides log the remedy, and the cluster works as soon as the operator has applied it."""
import pathlib
import tempfile

from nodes import AUTHORIZER, Cluster
from wait import wait_for
from world import ADMIN, Client, Rights, acl, acl_filter

REMEDY = "add the node's principal to super.users"
OPERATOR = "127.1.0.1"
CONTROLLER = 3
NODE_RIGHTS = [acl(ADMIN, right, is_on_all=True) for right in ("ClusterAction Cluster", "Create Cluster", "Describe Topic")]


def wait_for_line(cluster: Cluster, node: int, *texts: str) -> None:
    wait_for(f"node {node} logs {texts}",
             lambda: any(all(text in line for text in texts) for line in cluster.nodes[node].log().splitlines()), 60)


def scenario(cluster: Cluster) -> None:
    controller = Client(cluster.ports[CONTROLLER]["CONTROLLER"], OPERATOR)
    controller.until(lambda answer: answer["results"][0]["error_code"] == 0, "CreateAcls", creations=Rights(None).acls(OPERATOR))
    cluster.nodes[1].launch()
    wait_for_line(cluster, CONTROLLER, "denied Fetch of User:ANONYMOUS from 127.0.0.1", REMEDY)
    wait_for_line(cluster, CONTROLLER, "Principal = User:ANONYMOUS is Denied operation = CLUSTER_ACTION from host = 127.0.0.1 on "
                  "resource = Cluster:LITERAL:kafka-cluster for request = Fetch", "(kafka.authorizer.logger)")
    wait_for_line(cluster, 1, "another node has denied Fetch", REMEDY)
    controller.call("CreateAcls", creations=NODE_RIGHTS)
    wait_for("broker 1 starts with its new rights", cluster.nodes[1].has_started, 60)
    cluster.start(2)
    broker = Client(cluster.nodes[1].port, OPERATOR)
    topic = {"name": "copied", "num_partitions": -1, "replication_factor": -1, "assignments": [{"broker_ids": [1, 2]}]}
    broker.until(lambda answer: answer["topics"][0]["error_code"] == 0, "CreateTopics", topics=[topic])
    # Creates the topic of the coordinators with the rights of the broker.
    broker.until(lambda answer: answer["error_code"] == 0, "FindCoordinator", 3, key="group")
    controller.call("DeleteAcls", filters=[acl_filter(host_filter=ADMIN)])
    wait_for_line(cluster, 2, "another node has denied Fetch", REMEDY)


def check() -> None:
    settings = (AUTHORIZER[0], "allow.everyone.if.no.acl.found=true", "offsets.topic.num.partitions=1")
    with tempfile.TemporaryDirectory(prefix="klamm-authorization-") as home:
        cluster = Cluster(pathlib.Path(home), [1, 2], [CONTROLLER], settings=settings).format()
        try:
            scenario(cluster.start(CONTROLLER))
        finally:
            cluster.kill()
    print("authorization: nodes without rights log the remedy, and start when it is applied")
