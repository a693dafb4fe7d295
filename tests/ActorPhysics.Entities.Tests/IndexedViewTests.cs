using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Entities.Tests;

public sealed class IndexedViewTests
{
    [Fact]
    public void A_view_of_a_private_field_is_refused_with_a_remedy()
    {
        var refusal = Assert.Throws<NotSupportedException>(() => StateIndex.Of(ValueCodec.Of(typeof(Computed), JsonRole.State)));

        Assert.Contains("Store its value", refusal.Message, StringComparison.Ordinal);
    }

    public sealed class Computed
    {
        private readonly string _owner = "anna";

        [Indexed] public string Owner => _owner;
    }
}
