using ActorPhysics.Entities;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed record Note(string Text);
public sealed record Remind(TimeSpan Delay, string Text, TimeSpan? Period = null);
public sealed record RemindByCalendar(string Cron, string Text);
public sealed record Expire(TimeSpan Delay);
public sealed record Relay(int Hops);
public sealed record Pay(DateTimeOffset? Deadline = null);
public sealed record Charge(long Cents) : IRequest<string>;
public sealed record SendRisky(string To);
public sealed record Risky;
public sealed record Written(string Text);

public sealed record Entry(string Text, DateTimeOffset At);

public sealed class DiaryState
{
    public List<Entry> Entries { get; set; } = [];
}

/// <summary>What the handler of <see cref="Risky"/> does first.</summary>
public sealed class Risk
{
    public Func<Task> Run { get; set; } = () => Task.CompletedTask;
}

/// <summary>Writes down what happens to it, and when.</summary>
public sealed class Diary(Risk risk) : Entity<DiaryState>
{
    public void Handle(Note note) => Write(note.Text);

    public void Handle(Remind remind) => SetTimer(remind.Text, remind.Delay, new Note(remind.Text), remind.Period);

    public void Handle(RemindByCalendar remind) => SetCronTimer(remind.Text, remind.Cron, "UTC", new Note(remind.Text));

    public void Handle(Expire expire) => ExpireAfter(expire.Delay);

    public void Handle(Relay relay)
    {
        if (relay.Hops > 0)
        {
            Send<Diary>($"relay-{relay.Hops - 1}", new Relay(relay.Hops - 1));
        }
        else
        {
            SetTimer("pay", TimeSpan.Zero, new Pay());
        }
    }

    public void Handle(Pay pay) => Call("cards", new Charge(900), new CallOptions { Deadline = pay.Deadline });

    public void Handle(Answer<Charge, string> answer) => Write(answer.Reply ?? (answer.IsInDoubt ? "in doubt" : "failed"));

    public void Handle(SendRisky send) => Send<Diary>(send.To, new Risky());

    public async Task HandleAsync(Risky risky)
    {
        await risk.Run();
        Write("risky");
    }

    private void Write(string text)
    {
        State.Entries.Add(new Entry(text, Now));
        this.Record(new Written(text));
    }
}
