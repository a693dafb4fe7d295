using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Hosting.Tests.Nodes;

public sealed class EntityRepairRoleTests
{
    [Theory]
    [InlineData(AccessRole.Write, false, true)]
    [InlineData(AccessRole.Write, true, false)]
    [InlineData(AccessRole.Admin, true, true)]
    public void Only_an_admin_of_the_space_repairs_an_entity(AccessRole role, bool isRepair, bool isAllowed)
    {
        var policy = new AccessPolicy(PeerCertificate.None, [new AccessGrant { Client = "*", Role = role, Space = "entities" }], new GroupId(2));
        var call = new EntityCall { Key = ByteString.CopyFromUtf8("a/b"), Message = new Message(), Repair = isRepair ? new Repair() : null };
        var request = new ClientRequest { Group = new GroupId(3), Kind = RequestKind.Entity, Operation = call.ToByteArray() };

        Assert.Equal(isAllowed, policy.Check(request, "entities/1") is null);
    }
}
