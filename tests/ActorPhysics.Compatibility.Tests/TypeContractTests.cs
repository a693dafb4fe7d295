using ActorPhysics.Compatibility.Tests.Scenario;

namespace ActorPhysics.Compatibility.Tests;

public sealed class TypeContractTests
{
    [Theory]
    [MemberData(nameof(Release.All), MemberType = typeof(Release))]
    public void Released_types_keep_their_base_types_and_get_no_new_abstract_or_required_members(string version)
    {
        string[] released = File.ReadAllLines(Release.PathOf(version, TypeContracts.FileName));
        string[] current = TypeContracts.Describe();
        HashSet<string> types = [.. released.Select(TypeOf)];

        string[] breaks =
        [
            .. released.Except(current).Where(line => !IsDuty(line)).Select(line => $"no longer: {line}"),
            .. current.Except(released).Where(line => IsDuty(line) && types.Contains(TypeOf(line))).Select(line => $"new: {line}"),
        ];

        Assert.NotEmpty(types);
        Assert.True(breaks.Length == 0, string.Join('\n', breaks));
    }

    private static string TypeOf(string line) => line.Split(' ')[0];

    private static bool IsDuty(string line) => line.Contains(TypeContracts.Requires, StringComparison.Ordinal);
}
