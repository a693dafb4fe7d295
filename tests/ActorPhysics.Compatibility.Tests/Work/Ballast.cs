using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Work;

internal sealed record Fill;
internal sealed record Weigh : IRequest<int>;

internal sealed class BallastState
{
    public string Text { get; set; } = "";
}

/// <summary>Together these have more than the 64 MiB that a differential base needs, and keep a slow split busy for minutes.</summary>
internal sealed class Ballast : Entity<BallastState>
{
    public const int Count = 520;
    public const int Length = 128 * 1024;

    public void Handle(Fill _) => State.Text = new string(Id[^1], Length);

    public int Handle(Weigh _) => State.Text.AsSpan().Count(Id[^1]);
}
