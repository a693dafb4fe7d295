using System.Reflection;
using ActorPhysics.Testing;
using Xunit.Sdk;

[assembly: QuickLevelGuard]

namespace ActorPhysics.Testing;

/// <summary>Keeps private clusters out of the quick level. A fixture starts its cluster outside of any test, so the guard lets it pass.</summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class QuickLevelGuardAttribute : BeforeAfterTestAttribute
{
    private static readonly AsyncLocal<MethodInfo?> Running = new();

    /// <summary>Call it before a cluster starts.</summary>
    public static void RefusePrivateCluster()
    {
        if (Running.Value is { } test && IsQuick(test))
        {
            Assert.Fail(
                $"{test.Name} is a quick test, and starts a cluster of its own. Share one through a fixture if the test breaks nothing, "
                + "or give the test a level. See docs/design/ci.md.");
        }
    }

    public static bool IsQuick(MethodInfo test) => !HasLevel(test) && !HasLevel(test.ReflectedType!);

    public override void Before(MethodInfo methodUnderTest) => Running.Value = methodUnderTest;

    private static bool HasLevel(MemberInfo member) => member.CustomAttributes.Any(attribute =>
        attribute.AttributeType == typeof(TraitAttribute) && attribute.ConstructorArguments[0].Value is TestLevel.Name);
}
