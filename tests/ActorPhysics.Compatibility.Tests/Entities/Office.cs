using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Entities;

internal sealed record Book(long Cents, string Memo = "none") : IRequest<long>;
internal sealed record Order(Dictionary<string, int> Items, Coupon Coupon, DayOfWeek Day) : IRequest<(long Cents, Coupon Coupon)>;
internal sealed record Letter(string Text, Coupon? Coupon = null, int Copies = 1);
internal sealed record Remind(Letter Letter, TimeSpan Delay, TimeSpan? Period = null);
internal sealed record Forward(string To, Letter Letter);
internal sealed record Expire(TimeSpan Delay);
internal sealed record Pay(string Card);
internal sealed record Charge(string Card, DayOfWeek Day, Coupon? Coupon, long Cents = 900) : IRequest<string>;

internal sealed class OfficeState
{
    public long Cents { get; set; }
    public List<string> Received { get; set; } = [];
}

/// <summary>An entity with receipts and owed work.</summary>
internal sealed class Office : Entity<OfficeState>
{
    /// <summary>The writer of a data set sets it, so that timers, messages and answers stay pending.</summary>
    public static bool IsClosed { get; set; }

    public long Handle(Book book) => (State.Cents += book.Cents) >= 0 ? State.Cents : throw new RefusedException("not enough money");

    public (long Cents, Coupon Coupon) Handle(Order order) => (State.Cents += order.Items.Values.Sum(), order.Coupon);

    public void Handle(Remind remind) => SetTimer(remind.Letter.Text, remind.Delay, remind.Letter, remind.Period);

    public void Handle(Forward forward) => Send<Office>(forward.To, forward.Letter);

    public void Handle(Expire expire) => ExpireAfter(expire.Delay);

    public void Handle(Pay pay) =>
        Call(CardService.Destination, new Charge(pay.Card, DayOfWeek.Friday, pay.Card == "gift" ? Coupon.Of("GIFT") : null));

    public void Handle(Letter letter)
    {
        Receive($"{letter.Text}|{letter.Coupon?.Code}|{letter.Copies}");
        if (State.Received.Count == 3)
        {
            CancelTimer("tick");
        }
    }

    public void Handle(Answer<Charge, string> answer) => Receive($"{answer.Request.Card}|{answer.Reply}|{answer.Failure}|{answer.IsInDoubt}");

    private void Receive(string text) => State.Received.Add(IsClosed ? throw new IOException("the office is closed") : text);
}
