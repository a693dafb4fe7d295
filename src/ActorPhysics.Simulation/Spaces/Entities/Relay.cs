using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>Starts a wave of messages, at once or by a timer.</summary>
internal sealed record StartWave(int Number, bool IsByTimer);

/// <param name="Path">The number of its wave, and the branch that it took at each step.</param>
internal sealed record Wave(string Path, int StepsLeft);

internal sealed record StartOrder(int Number, string Destination, bool IsUnordered, DateTimeOffset? Deadline);

internal sealed record CancelOrder(int Number);

internal sealed record ProviderRequest(int Number) : IRequest<int>;

internal enum RelayEnd
{
    Done,
    InDoubt,
    NotCarriedOut,
}

internal sealed class RelayState
{
    /// <summary>The numbers of the waves that began here.</summary>
    public List<int> Waves { get; } = [];

    public List<string> Paths { get; } = [];

    public List<StartOrder> Orders { get; } = [];

    public List<RelayAnswer> Answers { get; } = [];
}

internal sealed record RelayAnswer(int Number, RelayEnd End);

/// <summary>An entity whose messages fan out in cycles, and which calls providers. Its state lists all that it has handled.</summary>
internal sealed class Relay : Entity<RelayState>
{
    public const string Name = "relay";
    public const int Branches = 3;
    public const int Steps = 2;

    public static string[] Ids { get; } = ["r0", "r1", "r2", "r3"];

    public void Handle(StartWave start)
    {
        State.Waves.Add(start.Number);
        var first = new Wave($"{start.Number}", Steps);
        if (start.IsByTimer)
        {
            SetTimer(first.Path, TimeSpan.FromMilliseconds(start.Number % 200), first);
        }
        else
        {
            Handle(first);
        }
    }

    public void Handle(Wave wave)
    {
        State.Paths.Add(wave.Path);
        for (int branch = 0; branch < Branches && wave.StepsLeft > 0; branch++)
        {
            Send<Relay>(Ids[(State.Paths.Count + branch) % Ids.Length], new Wave($"{wave.Path}.{branch}", wave.StepsLeft - 1));
        }
    }

    public void Handle(StartOrder order)
    {
        State.Orders.Add(order);
        Call(order.Destination, new ProviderRequest(order.Number), new CallOptions
        {
            Name = $"{order.Number}",
            IsUnordered = order.IsUnordered,
            Deadline = order.Deadline,
        });
    }

    public void Handle(CancelOrder cancel) => CancelCall($"{cancel.Number}");

    public void Handle(Answer<ProviderRequest, int> answer) => State.Answers.Add(new RelayAnswer(answer.Request.Number, answer switch
    {
        { Failure: null } => RelayEnd.Done,
        { IsInDoubt: true } => RelayEnd.InDoubt,
        _ => RelayEnd.NotCarriedOut,
    }));
}
