using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using ActorPhysics.Akka;

namespace ActorPhysics.Compatibility.Tests;

public sealed class AkkaMemberTests
{
    /// <summary>Akka.NET 1.6 changes the type of its uid, and NuGet only warns of a version above our bound.</summary>
    [Fact]
    public void The_host_is_not_compiled_against_the_uid_of_a_unique_address()
    {
        using var assembly = new PEReader(File.OpenRead(typeof(PhysicsNode).Assembly.Location));
        MetadataReader metadata = assembly.GetMetadataReader();

        string[] members =
        [
            .. metadata.MemberReferences.Select(metadata.GetMemberReference)
                .Where(member => member.Parent.Kind == HandleKind.TypeReference)
                .Where(member => metadata.GetString(
                    metadata.GetTypeReference((TypeReferenceHandle)member.Parent).Name) == "UniqueAddress")
                .Select(member => metadata.GetString(member.Name)),
        ];

        Assert.Contains("get_Address", members);
        Assert.DoesNotContain("get_Uid", members);
    }
}
