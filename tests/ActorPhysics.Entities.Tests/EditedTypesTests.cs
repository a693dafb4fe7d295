using System.Reflection;
using ActorPhysics.Serialization.Inspection;

namespace ActorPhysics.Entities.Tests;

public sealed class EditedTypesTests
{
    [Theory]
    [InlineData(typeof(WithHelper), false)]
    [InlineData(typeof(WithMember), true)]
    [InlineData(typeof(WithIndex), true)]
    [InlineData(typeof(WithHandler), true)]
    public void Only_an_edit_of_what_is_stored_or_handled_asks_for_a_restart(Type after, bool needsRestart)
    {
        var types = new EditedTypes();
        var type = new Reloaded();
        types.Watch(type);

        type.Members = after;
        types.Review();

        Assert.Equal(needsRestart, types.FindObstacle()?.Contains("Account. Restart", StringComparison.Ordinal) == true);
    }

    public sealed class Account
    {
        public long Cents { get; set; }
    }

    public sealed class WithHelper
    {
        public long Cents { get; set; }

        public void Clear() => Cents = 0;
    }

    public sealed class WithMember
    {
        public long Cents { get; set; }

        public int Points { get; set; }
    }

    public sealed class WithIndex
    {
        [Indexed] public long Cents { get; set; }
    }

    public sealed class WithHandler
    {
        public long Cents { get; set; }

        public void Handle(Change _) => Cents = 0;
    }

    private sealed class Reloaded() : TypeDelegator(typeof(Account))
    {
        public Type Members { get; set; } = typeof(Account);

        public override MemberInfo[] GetMembers(BindingFlags bindingAttr) => Members.GetMembers(bindingAttr);

        public override IList<CustomAttributeData> GetCustomAttributesData() => [];
    }
}
