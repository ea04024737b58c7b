"""Differences from Kafka that are meant: patterns of the printed lines, with the reason."""

DELIBERATE = {
    r"Fetch, as a follower .* \.responses\.partitions\.error_code: Kafka 6, here 75$":
        "a broker that is no replica gets UNKNOWN_LEADER_EPOCH; from Kafka only if it sends an epoch, as all brokers do",
    r"DescribeUserScramCredentials .* \.results: Kafka \[\{\"user\": \"\", \"error_code\": 31, .*, here \[\]$":
        "besides the error of the request, Kafka sends one for each user, without the user's name",
    r"StreamsGroupTopologyDescriptionUpdate .* \.error_code: Kafka 35, here 25$":
        "Kafka needs a plug-in for descriptions of topologies",
}
