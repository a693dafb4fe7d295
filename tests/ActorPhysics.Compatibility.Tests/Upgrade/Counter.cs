using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

internal sealed record Count(string Note = "none") : IRequest<int>;
internal sealed record Ring;
internal sealed record Echo(int Number);
internal sealed record Bill(int Number) : IRequest<int>;

internal sealed class CounterState
{
    public int Rings;

    private readonly List<int> _echoes = [];

    [Indexed] public int Value { get; private set; }
    public List<int> Billed { get; } = [];

    public int Increment() => ++Value;

    public void Hear(int number) => _echoes.Add(number);

    public bool IsSettled() => Rings >= Value && _echoes.Count >= Value && Billed.Count >= Value;

    public string Describe() => $"{Value} counted, {Rings} rings, echoes {string.Join(',', _echoes)}, billed {string.Join(',', Billed)}";
}

/// <summary>Each count owes a timer, a message and a call. Compiles against the release too.</summary>
internal sealed class Counter : Entity<CounterState>
{
    public int Handle(Count _)
    {
        int number = State.Increment();
        SetTimer($"ring {number}", TimeSpan.FromMilliseconds(500), new Ring());
        Send<Counter>(Id, new Echo(number));
        Call("billing", new Bill(number));
        return number;
    }

    public void Handle(Ring _) => State.Rings++;

    public void Handle(Echo echo) => State.Hear(echo.Number);

    public void Handle(Answer<Bill, int> answer) => State.Billed.Add(answer.Reply);
}
