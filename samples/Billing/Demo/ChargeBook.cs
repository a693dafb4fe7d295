namespace ActorPhysics.Samples.Billing.Demo;

/// <param name="IsKeyKnown">Whether a request with this key would still be taken for a repeat.</param>
internal sealed record Booking(string Key, NewCharge Charge, bool IsKeyKnown);

/// <summary>The provider's record of charges. It books a key once, for as long as it remembers that key.</summary>
internal sealed class ChargeBook
{
    private readonly Lock _gate = new();
    private readonly List<(string Key, NewCharge Charge)> _bookings = [];
    private int _forgotten;
    private int _limit = int.MaxValue;
    private NewCharge? _turnedAway;

    /// <summary>All bookings, oldest first.</summary>
    public Booking[] Statement => Read<Booking[]>(
        () => [.. _bookings.Select((each, place) => new Booking(each.Key, each.Charge, place >= _forgotten))]);

    /// <summary>The first charge that did not fit under the present limit; null if there is none.</summary>
    public NewCharge? TurnedAway => Read(() => _turnedAway);

    /// <summary>Books only this many more charges; null lifts the limit.</summary>
    public void LimitTo(int? more)
    {
        lock (_gate)
        {
            _limit = _bookings.Count + more ?? int.MaxValue;
            _turnedAway = null;
        }
    }

    /// <summary>A real provider forgets a key after a day or so.</summary>
    public void ForgetKeys(int exceptNewest)
    {
        lock (_gate)
        {
            _forgotten = _bookings.Count - exceptNewest;
        }
    }

    /// <summary>Returns false if the limit is reached.</summary>
    public bool TryBook(string key, NewCharge charge, out bool isNew)
    {
        lock (_gate)
        {
            isNew = _bookings.FindIndex(_forgotten, each => each.Key == key) < 0;
            if (!isNew)
            {
                return true;
            }

            if (_bookings.Count >= _limit)
            {
                _turnedAway ??= charge;
                return false;
            }

            _bookings.Add((key, charge));
            return true;
        }
    }

    private T Read<T>(Func<T> read)
    {
        lock (_gate)
        {
            return read();
        }
    }
}
