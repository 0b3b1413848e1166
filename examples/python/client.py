# Prints who is master and why, sends a request that is refused, and waits for the next event. Arguments: an elector's
# address and, with certificates, its URI and the files ca.pem, host.pem and host.key of a reader:
# `koi-setup pki issue monitor --reader`. See docs/reference/api.md.
import sys

import grpc
from koi.admin.v1 import admin_service_pb2 as admin
from koi.admin.v1 import admin_service_pb2_grpc as services


def connect(address, elector=None, *files):
    if elector is None:
        return grpc.insecure_channel(address)
    ca, certificate, key = [open(file, "rb").read() for file in files]
    credentials = grpc.ssl_channel_credentials(ca, key, certificate)
    # The name in the certificate is a URI. Without brackets, gRPC would take a part of it for a port.
    names = [("grpc.ssl_target_name_override", f"[{elector}]"), ("grpc.default_authority", "elector")]
    return grpc.secure_channel(address, credentials, names)


with connect(*sys.argv[1:]) as channel:
    client = services.AdminServiceStub(channel)
    cluster = client.GetCluster(admin.GetClusterRequest(), timeout=5).cluster
    print("leader", cluster.leader, "master", cluster.master, "epoch", cluster.epoch)
    print("why", client.Explain(admin.ExplainRequest(), timeout=10).text)

    # An error has a status, a message, and a google.rpc.ErrorInfo with the reason.
    try:
        client.ListFailures(admin.ListFailuresRequest(runner="nobody"), timeout=10)
    except grpc.RpcError as error:
        details = dict(error.trailing_metadata())["grpc-status-details-bin"]
        print("refused", error.code().name, b"RUNNER_UNKNOWN" in details, error.details())

    # Reads the recorded events, then each new one. After a lost connection, continue with `last`.
    last = 0
    for told in client.WatchEvents(admin.WatchEventsRequest(after_number=last)):
        for event in told.events:
            last = event.number
            print("event", event.number, event.rule, event.text)
        if last > 0:
            break
